"""Traces and request ids cross relays, and a node that stops sends its last spans and log lines."""

import json

from cluster import Cluster, ClusterTest
from collector import Collector, Parent, outline, read_metric


class RelayedTraces(ClusterTest):
    def test_traces_survive_relays(self):
        collector = Collector()
        self.addCleanup(collector.close)
        with Cluster(**collector.settings, trace_sampling="0%") as cluster:
            cluster.run("CREATE TABLE t (n int)")
            cluster.run("ALTER DATABASE sightline SET log_min_duration_statement = 0")
            home = cluster.home()
            relay = cluster.other(home)

            wire = Parent()
            relay.connect().run(f"INSERT INTO t VALUES (1) {wire.comment}")
            spans = collector.wait_for_trace(wire.trace, "request")
            self.assertEqual(outline(spans, wire.id), "request(plan execute(propose))")
            self.assertEqual({span.resource["service.instance.id"] for span in spans}, {str(home.id)})

            web, route = Parent(), "/api/v1/tenants/{tenant}/query"
            headers = {"Content-Type": "application/json", "traceparent": web.header}
            status, body = relay.http(route.format(tenant="sightline"), "POST", b'{"sql": "TABLE t"}', headers=headers)
            self.assertEqual(status, 200, body)
            request_id = json.loads(body)["request_id"]
            spans = collector.wait_for_trace(web.trace, "request", "request", "execute")
            self.assertEqual(outline(spans, web.id), "request(request(plan execute))")
            requests = [
                (span.resource["service.instance.id"], span.attributes["sightline.request_id"]) for span in spans[:2]
            ]
            self.assertEqual(requests, [(str(relay.id), request_id), (str(home.id), request_id)])
            slow = cluster.run(f"SELECT trace_id FROM sys.slow_queries WHERE request_id = '{request_id}'")
            self.assertEqual(slow, web.trace)
            name = "sightline_http_request_duration_seconds_count"
            self.assertEqual([read_metric(node, name, route=route) for node in (relay, home)], [1, 0])

            log = cluster.folder / "relay.log"
            relay.terminate()
            relay.settings["log_file"] = log
            relay.start()
            last = Parent()
            relay.http("/health", headers={"traceparent": last.header})
            relay.terminate()
            self.assertEqual(outline(collector.find(last.trace), last.id), "request")
            self.assertIn("stopped", log.read_text())
