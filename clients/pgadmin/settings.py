"""A pgAdmin for one run, as on a desktop: nobody logs in."""

import os

DATA_DIR = os.environ["PGADMIN_HOME"]
SERVER_MODE = False
MASTER_PASSWORD_REQUIRED = False
USE_OS_SECRET_STORAGE = False
UPGRADE_CHECK_ENABLED = False
AUTO_DISCOVER_SERVERS = False
WTF_CSRF_ENABLED = False
COMPRESS_REGISTER = False
