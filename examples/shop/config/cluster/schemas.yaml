# For a new version, add a document with the same subject below this one.
apiVersion: odradek/v1
kind: Schema
metadata: { name: sale-1 }
spec:
  subject: shop.sales-value
  type: avro
  compatibility: FULL
  schema: |
    {"type": "record", "name": "Sale", "namespace": "shop", "fields": [
      {"name": "status", "type": "string"},
      {"name": "cents", "type": "long"},
      {"name": "country", "type": "string"}]}
