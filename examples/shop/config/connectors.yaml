apiVersion: kafka.strimzi.io/v1
kind: KafkaConnector
metadata: { name: capture }
spec:
  class: io.debezium.connector.postgresql.PostgresConnector
  config:
    topic.prefix: shop
    database.hostname: 127.0.0.1
    database.port: "{{postgresPort}}"
    database.dbname: shop
    database.user: capture
    database.password: "${dir:{{data}}/secrets/capture:password}"
    publication.name: capture
    publication.autocreate.mode: disabled
    table.include.list: public.customers,public.orders,public.order_lines
    # After a restore the slot is ahead of the restored offset, and the tables must be read again.
    snapshot.mode: when_needed
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnector
metadata: { name: copy }
spec:
  class: io.debezium.connector.jdbc.JdbcSinkConnector
  config:
    topics.regex: shop[.]public[.].*
    connection.url: "jdbc:postgresql://127.0.0.1:{{postgresPort}}/warehouse"
    connection.username: warehouse
    connection.password: "${dir:{{data}}/secrets/warehouse:password}"
    insert.mode: upsert
    primary.key.mode: record_key
    delete.enabled: true
    schema.evolution: basic
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnector
metadata: { name: lake }
spec:
  class: org.apache.iceberg.connect.IcebergSinkConnector
  config:
    topics.regex: shop[.]public[.].*
    iceberg.catalog.warehouse: "{{data}}/lake"
    odradek.iceberg.namespace: kafka
    iceberg.tables.auto-create-enabled: true
    iceberg.tables.evolve-schema-enabled: true
    iceberg.tables.upsert-mode-enabled: true
    iceberg.control.commit.interval-ms: 2000
