snapshots:
  - name: history
    relation: source('shop', 'orders')
    config: {unique_key: id, strategy: timestamp, updated_at: placed}
