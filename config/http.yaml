# Sends telemetry to a web service, and accepts commands over HTTP.
# The chapter docs/src/http.md explains it. Fields in comments show their default, or an example.
bridge: { id: plant-7 }
data_dir: ./http-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-http }
  # A binding sends to this session, so the bridge is the client.
  service:
    url: https://ingest.example.com/v1
    # One of three logins:
    # username: plant-7
    # password_file: /run/secrets/service     # or password
    # token_file: /run/secrets/service        # or token
    # oauth2:
    #   token_url: https://login.example.com/token
    #   client_id: plant-7
    #   client_secret_file: /run/secrets/service    # or client_secret
    #   client_authentication: basic                # or body
    #   scope: telemetry.write
    #   audience: https://ingest.example.com
    #   tls: { ca_file: /etc/mqtt-bridge/login-ca.pem }    # for the token server
    # headers: { X-Api-Key: "${API_KEY}" }
    # signature: { secret_file: /run/secrets/signing, format: standard_webhooks }
    # proxy: { url: "http://proxy.example.com:3128" }
  # A route reads from this session, so the bridge listens here.
  hooks:
    url: http://127.0.0.1:8088/in
    # token_file: /run/secrets/hooks
    # signature:
    #   secret_file: /run/secrets/webhook     # or secret
    #   format: github                        # or hex, base64, stripe, standard_webhooks
    #   header: X-Hub-Signature-256
    # allow_anonymous: false
    # allowed_origins: ["https://app.example.com"]
    # max_body_size: 4 MiB        # the default follows from the memory budget
    # settle_timeout: 10s

routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"] }
    bindings:
      to-service:
        session: service
        path: "readings/{topic[1..]}"
        headers: { Content-Type: application/json }
        # forward_headers: [unit]   # the user properties that become headers; none by default
        # method: POST
        # query: { sensor: "{topic[1]}" }
        # order_by: "{topic}"       # one request at a time for each key; "" keeps no order
        # on_status: { 409: accepted, 5xx: unavailable }
        # on_body: 'if .ok then true else {status: 500} end'   # jq: what the body of a 2xx says
        # batch: { max_messages: 1000, max_bytes: 512 KiB, linger: 10ms }
        # body: lines               # with batch; or json_array
        # compression: gzip
        # max_attempts: 10
  commands:                         # POST /in/commands/pump/1
    from: { session: hooks, topics: ["commands/#"] }
    bindings: { to-plant: { session: plant } }
