"""PORT (stream NAME [CONFIG] | delete NAME | api PATH BODY | count NAME | write SUBJECT | write-each SUBJECT | show NAME | credentials FOLDER) [FILE.creds]"""

import asyncio
import base64
import binascii
import json
import os
import sys

import nats
import nkeys

port, action, name, *more = sys.argv[1:]


def credentials():
    """Writes the keys of an operator, an account with JetStream and a user; prints the settings of the server."""

    def key(prefix):
        raw = bytes([nkeys.PREFIX_BYTE_SEED | prefix >> 5, (prefix & 31) << 3]) + os.urandom(32)
        return nkeys.from_seed(base64.b32encode(raw + binascii.crc_hqx(raw, 0).to_bytes(2, "little")).rstrip(b"="))

    def token(issuer, subject, claims):
        encode = lambda data: base64.urlsafe_b64encode(data).rstrip(b"=")
        body = {"jti": "1", "iat": 1, "iss": issuer.public_key.decode(), "sub": subject.public_key.decode(), "nats": {"version": 2, **claims}}
        text = b".".join(encode(json.dumps(part).encode()) for part in [{"typ": "JWT", "alg": "ed25519-nkey"}, body])
        return (text + b"." + encode(issuer.sign(text))).decode()

    operator, system, account, user = map(key, [nkeys.PREFIX_BYTE_OPERATOR, nkeys.PREFIX_BYTE_ACCOUNT, nkeys.PREFIX_BYTE_ACCOUNT, nkeys.PREFIX_BYTE_USER])
    unlimited = dict.fromkeys(["subs", "data", "payload"], -1)
    limits = {**unlimited, **dict.fromkeys(["conn", "disk_storage", "mem_storage", "streams", "consumer"], -1)}
    with open(f"{name}/user.creds", "w") as file:
        print("-----BEGIN NATS USER JWT-----", token(account, user, {"type": "user", **unlimited}), "------END NATS USER JWT------\n", sep="\n", file=file)
        print("-----BEGIN USER NKEY SEED-----", user.seed.decode(), "------END USER NKEY SEED------", sep="\n", file=file)
    print(f'operator: "{token(operator, operator, {"type": "operator"})}"\nresolver: MEMORY\nsystem_account: {system.public_key.decode()}\nresolver_preload {{')
    print(f'{system.public_key.decode()}: "{token(operator, system, {"type": "account"})}"')
    print(f'{account.public_key.decode()}: "{token(operator, account, {"type": "account", "limits": limits})}"\n}}')


async def connect():
    async def ignore(_):
        pass

    login = {"user_credentials": more.pop()} if more and more[-1].endswith(".creds") else {}
    return await nats.connect(f"nats://127.0.0.1:{port}", allow_reconnect=False, max_reconnect_attempts=1, reconnect_time_wait=0, connect_timeout=30, error_cb=ignore, **login)


async def write_each():
    client = None
    for line in sys.stdin:
        try:
            client = client or await connect()
            await client.jetstream(timeout=3).publish(name, line.strip().encode())
        except Exception:
            client = None
        print("y" if client else "n", end="", flush=True)


async def main():
    client = await connect()
    streams = client.jetstream(timeout=60)

    async def api(path, body):
        return json.loads((await client.request(f"$JS.API.{path}", json.dumps(body).encode() if body else b"", 60)).data)

    if action == "stream":
        config = {"name": name, "subjects": [name, f"{name}.>"], "discard": "new", "max_msg_size": 500_000, **json.loads(more[0] if more else "{}")}
        verb = "CREATE" if "error" in await api(f"STREAM.INFO.{name}", {}) else "UPDATE"
        answer = await api(f"STREAM.{verb}.{name}", config)
        assert "error" not in answer, answer
    elif action == "delete":
        await api(f"STREAM.DELETE.{name}", {})
    elif action == "api":
        print(json.dumps(await api(name, json.loads(more[0]))))
    elif action == "count":
        print((await streams.stream_info(name)).state.messages)
    elif action == "write":
        for payload in sys.stdin.read().split():
            await streams.publish(name, payload.encode(), headers={"unit": "K"})
    elif action == "show":
        count = (await streams.stream_info(name)).state.messages
        subscription = await streams.subscribe("", stream=name, ordered_consumer=True)
        for _ in range(count):
            message = await subscription.next_msg(60)
            print(json.dumps({"subject": message.subject, "payload": message.data.decode("latin-1"), "headers": message.headers or {}}))


credentials() if action == "credentials" else asyncio.run(write_each() if action == "write-each" else main())
