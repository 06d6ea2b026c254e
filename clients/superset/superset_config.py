"""A Superset for one run, on the loopback address. Its own database is in SUPERSET_HOME."""

SECRET_KEY = "of a Superset that lives for a minute"
WTF_CSRF_ENABLED = False
TALISMAN_ENABLED = False
RATELIMIT_ENABLED = False
FEATURE_FLAGS = {"ESTIMATE_QUERY_COST": True}
