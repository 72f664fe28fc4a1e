# Three members on one machine, to try Kvorum in containers: docker compose -f deploy/compose.yaml up --build --wait
# Then http://127.0.0.1:7400 is the console, and http://127.0.0.1:7402 the endpoint for DynamoDB's SDKs. For production, run one member on each machine.
name: kvorum

x-member: &member
  image: kvorum
  # n1 builds it for all.
  pull_policy: never
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 1m
  # Caches and buffers may take half of it, unless KVORUM_MEMORY says otherwise.
  mem_limit: 2g

# All members have the same list of seeds. When none of them has data, they bootstrap the cluster together, and one that has lost its volume joins again.
# Every program on this machine may use the cluster: docs/guide/access.md tells how to ask for tokens.
x-settings: &settings
  KVORUM_SEEDS: n1:7401,n2:7401,n3:7401
  KVORUM_INSECURE: "true"
  KVORUM_DYNAMODB: 0.0.0.0:7402

services:
  n1:
    <<: *member
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    environment: { <<: *settings, KVORUM_NAME: n1, KVORUM_ADVERTISE: "n1:7401" }
    ports: ["127.0.0.1:7400:7400", "127.0.0.1:7402:7402"]
    volumes: ["n1:/data"]
  n2:
    <<: *member
    environment: { <<: *settings, KVORUM_NAME: n2, KVORUM_ADVERTISE: "n2:7401" }
    ports: ["127.0.0.1:7410:7400", "127.0.0.1:7412:7402"]
    volumes: ["n2:/data"]
  n3:
    <<: *member
    environment: { <<: *settings, KVORUM_NAME: n3, KVORUM_ADVERTISE: "n3:7401" }
    ports: ["127.0.0.1:7420:7400", "127.0.0.1:7422:7402"]
    volumes: ["n3:/data"]

volumes:
  n1:
  n2:
  n3:
