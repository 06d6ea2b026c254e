"""`./dev bench http [PART…]`. A file named http.py would hide Python's own module from the other benchmarks."""

import http_endpoint
import http_line_protocol
from common import choose_parts

PARTS = {"endpoint": http_endpoint.measure, "lines": http_line_protocol.measure}

if __name__ == "__main__":
    for measure in choose_parts(PARTS):
        measure()
