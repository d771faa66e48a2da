// PACKAGE PORT SECONDS FOLDER SCOPES: an OAuth 2 server that issues JWTs to the client `bridge`.
// It writes its public key to `public.pem` in FOLDER, and appends each token to `issued`.
import { generateKeyPairSync } from "node:crypto";
import { appendFileSync, writeFileSync } from "node:fs";

const [folderOfPackage, port, seconds, folder, scope] = process.argv.slice(2);
const { default: Provider } = await import(`${folderOfPackage}/lib/index.js`);
const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
writeFileSync(`${folder}/public.pem`, publicKey.export({ type: "spki", format: "pem" }));

const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [
    {
      client_id: "bridge",
      client_secret: "the-secret-of-the-client",
      grant_types: ["client_credentials"],
      redirect_uris: [],
      response_types: [],
    },
  ],
  jwks: { keys: [{ ...privateKey.export({ format: "jwk" }), kid: "only" }] },
  ttl: { ClientCredentials: Number(seconds) },
  features: {
    clientCredentials: { enabled: true },
    resourceIndicators: {
      enabled: true,
      defaultResource: () => "urn:brokers",
      getResourceServerInfo: () => ({ scope, audience: "rabbitmq", accessTokenFormat: "jwt" }),
    },
  },
});
provider.on("grant.success", (context) => appendFileSync(`${folder}/issued`, `${context.body.access_token}\n`));
provider.listen(Number(port), "127.0.0.1");
