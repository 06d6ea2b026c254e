apiVersion: 1
datasources:
  - name: Sightline
    uid: sightline
    type: grafana-postgresql-datasource
    isDefault: true
    url: sightline:5433
    user: grafana
    secureJsonData:
      password: $__file{/run/secrets/grafana_role_password}
    jsonData:
      database: sightline
      sslmode: require        # the nodes' certificates are self-signed
      postgresVersion: 1500
      timescaledb: true       # $__timeGroup becomes time_bucket()
