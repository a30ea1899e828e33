# Three members on one machine, without TLS, for development and CI. See docs/operations/running.md#docker-compose.
name: coterie

x-member: &member
  image: coterie:0.11.0
  # The image is in no registry. Build or load it first.
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 30s

x-settings: &settings
  COTERIE_CLUSTER: a=coterie-a:2380,b=coterie-b:2380,c=coterie-c:2380
  COTERIE_PEER: 0.0.0.0:2380
  COTERIE_INSECURE: "true"
  COTERIE_KEEP_HISTORY: 24h
  COTERIE_MEMORY: 512MiB
  # Shows data to a browser on the host, whose requests do not come from the container's loopback.
  COTERIE_CONSOLE: read
  # For the commands of `docker compose exec`.
  COTERIE_ENDPOINTS: coterie-a:2379,coterie-b:2379,coterie-c:2379

services:
  coterie-a:
    <<: *member
    environment:
      <<: *settings
      COTERIE_NAME: a
      COTERIE_ADVERTISE: coterie-a
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["coterie-a:/var/lib/coterie"]

  coterie-b:
    <<: *member
    environment:
      <<: *settings
      COTERIE_NAME: b
      COTERIE_ADVERTISE: coterie-b
    ports: ["127.0.0.1:12379:2379"]
    volumes: ["coterie-b:/var/lib/coterie"]

  coterie-c:
    <<: *member
    environment:
      <<: *settings
      COTERIE_NAME: c
      COTERIE_ADVERTISE: coterie-c
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["coterie-c:/var/lib/coterie"]

volumes:
  coterie-a:
  coterie-b:
  coterie-c:
