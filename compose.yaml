# A playground: orders go from Kafka into Postgres, watched by Prometheus and Grafana (docs/start/install.md).
# Not for production: nothing asks for a password, and so every port is open to this host alone.
name: oncesink

x-oncesink: &oncesink
  build: .
  read_only: true
  volumes:
    - ./deploy/compose/oncesink.toml:/data/oncesink.toml:ro,z
    # Without a writable /tmp, `oncesink verify` keeps all rows in memory.
    - /tmp

services:
  kafka:
    image: &kafka docker.io/apache/kafka:4.1.0
    ports: ["127.0.0.1:9092:9092"]
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      # A broker tells its clients where to find it, which differs for containers and for the host.
      KAFKA_LISTENERS: INSIDE://:19092,HOST://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka:19092,HOST://127.0.0.1:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      KAFKA_NUM_PARTITIONS: 6
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
    healthcheck:
      test: [CMD, /opt/kafka/bin/kafka-topics.sh, --bootstrap-server, "kafka:19092", --list]
      interval: 10s
      retries: 12

  postgres:
    image: docker.io/library/postgres:17
    ports: ["127.0.0.1:5432:5432"]
    environment:
      POSTGRES_USER: app
      POSTGRES_DB: shop
      POSTGRES_HOST_AUTH_METHOD: trust
    volumes:
      - ./deploy/compose/shop.sql:/docker-entrypoint-initdb.d/shop.sql:ro,z
    healthcheck:
      # By TCP: the server that runs shop.sql answers on its socket, and then ends.
      test: [CMD, pg_isready, --host=127.0.0.1, --username=app, --dbname=shop]
      interval: 2s
      retries: 60

  orders:
    image: *kafka
    init: true
    entrypoint:
      - bash
      - -c
      - bash /orders.sh | /opt/kafka/bin/kafka-console-producer.sh --bootstrap-server kafka:19092 --topic orders
    volumes:
      - ./deploy/compose/orders.sh:/orders.sh:ro,z
    depends_on:
      kafka: { condition: service_healthy }

  migrate:
    <<: *oncesink
    command: [migrate]
    depends_on:
      kafka: { condition: service_healthy }
      postgres: { condition: service_healthy }

  oncesink:
    <<: *oncesink
    restart: on-failure
    stop_grace_period: 1m
    ports: ["127.0.0.1:9719:9719"]
    depends_on:
      migrate: { condition: service_completed_successfully }

  # It keeps reporting the lag while the sink is down.
  monitor:
    <<: *oncesink
    command: [monitor, --listen, "0.0.0.0:9720"]
    restart: on-failure
    ports: ["127.0.0.1:9720:9720"]
    depends_on:
      migrate: { condition: service_completed_successfully }

  prometheus:
    image: docker.io/prom/prometheus:v3.5.0
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./deploy/compose/prometheus.yml:/etc/prometheus/prometheus.yml:ro,z
      - ./deploy/prometheus/rules.yml:/etc/prometheus/rules.yml:ro,z

  grafana:
    image: docker.io/grafana/grafana:12.1.0
    ports: ["127.0.0.1:3000:3000"]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/oncesink.json
    volumes:
      - ./deploy/compose/grafana-datasources.yml:/etc/grafana/provisioning/datasources/oncesink.yml:ro,z
      - ./deploy/compose/grafana-dashboards.yml:/etc/grafana/provisioning/dashboards/oncesink.yml:ro,z
      - ./deploy/grafana/dashboard.json:/etc/grafana/dashboards/oncesink.json:ro,z
