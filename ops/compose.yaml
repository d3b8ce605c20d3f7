# Three nodes on one machine. They survive the loss of a container, but not of the machine.
#
#   docker build -t commons .        # in the unpacked tarball
#   mkdir -m 700 private && docker run --rm commons secret new > private/secret && chmod 644 private/secret
#   docker compose up --detach --wait
#   docker compose exec node-1 cat /var/lib/commons/token
#
# Compose mounts the secret with its owner and mode, and the nodes run as user 10001. The directory keeps others out.
name: commons

x-node: &node
  image: commons
  command: [start]
  restart: on-failure
  # A node exits within 15 s after its shutdown delay, which is at most 8 s by default.
  stop_grace_period: 30s
  mem_limit: 1g
  read_only: true
  cap_drop: [ALL]
  ulimits:
    nofile: 65536
  secrets: [secret]
  healthcheck:
    # The image has no curl.
    test: [CMD, bash, -c, 'exec 3<>/dev/tcp/127.0.0.1/8080 && printf "GET /readyz HTTP/1.0\r\n\r\n" >&3 && grep -q "^HTTP/1.. 200" <&3']
    interval: 5s
    timeout: 3s
    start_period: 60s

x-environment: &environment
  COMMONS_DATA: /var/lib/commons
  COMMONS_HTTP: 0.0.0.0:8080
  COMMONS_LISTEN: 0.0.0.0:7070
  COMMONS_SECRET_FILE: /run/secrets/secret
  COMMONS_EXPECT: "3"
  COMMONS_JOIN: node-1:7070,node-2:7070,node-3:7070
  COMMONS_PUBLIC_URL: http://localhost:8080

services:
  node-1:
    <<: *node
    environment:
      <<: *environment
      COMMONS_ADVERTISE: node-1:7070
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["node-1:/var/lib/commons"]
  node-2:
    <<: *node
    environment:
      <<: *environment
      COMMONS_ADVERTISE: node-2:7070
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["node-2:/var/lib/commons"]
  node-3:
    <<: *node
    environment:
      <<: *environment
      COMMONS_ADVERTISE: node-3:7070
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["node-3:/var/lib/commons"]

secrets:
  secret:
    file: private/secret

volumes:
  node-1:
  node-2:
  node-3:
