# Three nodes and Grafana on one machine. docs/deployment.md shows how to create the file .env that holds the secrets.
name: sightline

x-required-variables:
  - ${CLUSTER_KEY:?create .env as docs/deployment.md shows}
  - ${SUPERUSER_PASSWORD:?create .env as docs/deployment.md shows}
  - ${GRAFANA_ADMIN_PASSWORD:?create .env as docs/deployment.md shows}
  - ${GRAFANA_ROLE_PASSWORD:?create .env as docs/deployment.md shows}

x-image: &image
  image: sightline:local
  pull_policy: never
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-settings: &settings
  SIGHTLINE_PEER_LISTEN: 0.0.0.0:5434
  SIGHTLINE_JOIN: node-1:5434,node-2:5434,node-3:5434
  SIGHTLINE_CLUSTER_BOOTSTRAP: "true"
  SIGHTLINE_SECRET_KEY_FILE: /run/secrets/cluster_key
  SIGHTLINE_INITIAL_PASSWORD_FILE: /run/secrets/superuser_password

x-node: &node
  <<: *image
  restart: unless-stopped
  # Without a limit, each node would take 60% of the machine's memory.
  mem_limit: ${NODE_MEMORY:-2g}
  # A node hands its groups over for up to 15 seconds, and then closes its store.
  stop_grace_period: 90s
  secrets: [cluster_key, superuser_password]
  networks:
    default:
      # This name resolves to all running nodes.
      aliases: [sightline]
  healthcheck:
    test: [CMD, curl, --fail, --silent, "http://127.0.0.1:8080/ready"]
    interval: 5s
    timeout: 5s
    start_period: 2m

services:
  node-1:
    <<: *node
    build:
      context: ../..
      dockerfile: packaging/Dockerfile
    environment:
      <<: *settings
      SIGHTLINE_PEER_ADVERTISE: node-1:5434
    ports: ["127.0.0.1:5433:5433", "127.0.0.1:8080:8080"]
    volumes: ["node-1:/var/lib/sightline"]

  node-2:
    <<: *node
    environment:
      <<: *settings
      SIGHTLINE_PEER_ADVERTISE: node-2:5434
    ports: ["127.0.0.1:5443:5433", "127.0.0.1:8081:8080"]
    volumes: ["node-2:/var/lib/sightline"]

  node-3:
    <<: *node
    environment:
      <<: *settings
      SIGHTLINE_PEER_ADVERTISE: node-3:5434
    ports: ["127.0.0.1:5453:5433", "127.0.0.1:8082:8080"]
    volumes: ["node-3:/var/lib/sightline"]

  # Creates the role that Grafana reads with, and exits.
  grafana-role:
    <<: *image
    depends_on:
      node-1: {condition: service_healthy}
      node-2: {condition: service_healthy}
      node-3: {condition: service_healthy}
    entrypoint: [sh, /create-grafana-role.sh, /run/secrets]
    environment:
      PGHOST: sightline
    healthcheck: {disable: true}
    secrets: [superuser_password, grafana_role_password]
    volumes: ["./create-grafana-role.sh:/create-grafana-role.sh:ro"]

  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    depends_on:
      grafana-role: {condition: service_completed_successfully}
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /run/secrets/grafana_admin_password
    secrets: [grafana_admin_password, grafana_role_password]
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - grafana:/var/lib/grafana
      - ./grafana-datasource.yaml:/etc/grafana/provisioning/datasources/sightline.yaml:ro

# From variables, because a secret from a file would retain its owner and mode, and the containers do not run as root.
secrets:
  cluster_key: {environment: CLUSTER_KEY}
  superuser_password: {environment: SUPERUSER_PASSWORD}
  grafana_admin_password: {environment: GRAFANA_ADMIN_PASSWORD}
  grafana_role_password: {environment: GRAFANA_ROLE_PASSWORD}

volumes:
  node-1:
  node-2:
  node-3:
  grafana:
