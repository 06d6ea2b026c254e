# Sightline as a data source of Grafana: copy this into Grafana's provisioning/datasources/.
# Grafana reads $SIGHTLINE_PASSWORD from its own environment; on the server's machine none is needed until one is set.
apiVersion: 1
datasources:
  - name: Sightline
    uid: sightline
    type: grafana-postgresql-datasource
    url: 127.0.0.1:5433
    user: sightline
    secureJsonData:
      password: $SIGHTLINE_PASSWORD
    jsonData:
      database: sightline     # the tenant
      sslmode: require        # verify-full once the server has a certificate that others have signed
      postgresVersion: 1500
      timescaledb: true       # $__timeGroup becomes time_bucket()
