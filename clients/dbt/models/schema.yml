sources:
  - name: shop
    tables:
      - name: orders
models:
  - name: purchases
    description: Orders with their region's name
    columns:
      - name: person
        description: Who bought
        data_tests:
          - relationships: {arguments: {to: ref('buyers'), field: person}}
      - name: region
        data_tests:
          - accepted_values: {arguments: {values: [华东]}}
          # It finds rows.
          - not_null: {config: {severity: warn, store_failures: true}}
  - name: ledger
    columns:
      - name: id
        data_tests: [unique, not_null]
