# Three nodes on one machine, with TLS, authentication and encryption at rest.
#
#   docker compose up -d
#   docker compose run --rm cli cluster status
name: ouro

x-container: &container
  image: ouro:0.9.0
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

# Copies one node's directory out of the CA's volume, so that no node can read the CA's key, the
# admin token or another node's key.
x-keys: &keys
  <<: *container
  network_mode: none
  entrypoint: [sh, -ec, 'cp /var/lib/ouro/nodes/"$$1"/* /etc/ouro/security', copy]
  depends_on: {ca: {condition: service_completed_successfully}}

x-node: &node
  <<: *container
  environment:
    OURO_BIND: 0.0.0.0
    OURO_BOOTSTRAP_EXPECT: "3"
    OURO_JOIN: n1:7170,n2:7170,n3:7170
    OURO_LOOPS: "2"
    OURO_SECURITY_DIR: /etc/ouro/security
  healthcheck:
    test: [CMD, ouro, api, GET, /readyz, --node, "https://localhost:7070", --ca-file, /etc/ouro/security/ca.crt]
    interval: 5s
    start_period: 1m
  init: true
  mem_limit: 1536m
  restart: unless-stopped
  stop_grace_period: 1m
  ulimits: {nofile: 65536}

services:
  # Creates the CA at the first start, and renews the certificates at each `docker compose up`.
  ca:
    <<: *container
    build: {context: .., dockerfile: deploy/Dockerfile}
    network_mode: none
    entrypoint: [sh, -ec]
    command:
      - |
        test -e ca.crt || ouro security init --dir .
        for node in n1 n2 n3; do ouro security node $$node --host $$node --dir .; done
    volumes: ["ca:/var/lib/ouro"]

  n1-keys: {<<: *keys, command: [n1], volumes: ["ca:/var/lib/ouro:ro", "n1-keys:/etc/ouro/security"]}
  n2-keys: {<<: *keys, command: [n2], volumes: ["ca:/var/lib/ouro:ro", "n2-keys:/etc/ouro/security"]}
  n3-keys: {<<: *keys, command: [n3], volumes: ["ca:/var/lib/ouro:ro", "n3-keys:/etc/ouro/security"]}

  n1:
    <<: *node
    command: [serve, --name, n1, --advertise, n1]
    depends_on: {n1-keys: {condition: service_completed_successfully}}
    ports: ["127.0.0.1:7070:7070"]
    volumes: ["n1-data:/var/lib/ouro", "n1-keys:/etc/ouro/security:ro"]
  n2:
    <<: *node
    command: [serve, --name, n2, --advertise, n2]
    depends_on: {n2-keys: {condition: service_completed_successfully}}
    ports: ["127.0.0.1:7071:7070"]
    volumes: ["n2-data:/var/lib/ouro", "n2-keys:/etc/ouro/security:ro"]
  n3:
    <<: *node
    command: [serve, --name, n3, --advertise, n3]
    depends_on: {n3-keys: {condition: service_completed_successfully}}
    ports: ["127.0.0.1:7072:7070"]
    volumes: ["n3-data:/var/lib/ouro", "n3-keys:/etc/ouro/security:ro"]

  # The command line, as the user admin.
  cli:
    <<: *container
    profiles: [cli]
    environment:
      OURO_NODE: https://n1:7070,https://n2:7070,https://n3:7070
      OURO_CA_FILE: /var/lib/ouro/ca.crt
      OURO_TOKEN_FILE: /var/lib/ouro/admin.token
    command: [cluster, status]
    volumes: ["ca:/var/lib/ouro:ro"]

volumes: {ca: {}, n1-keys: {}, n2-keys: {}, n3-keys: {}, n1-data: {}, n2-data: {}, n3-data: {}}
