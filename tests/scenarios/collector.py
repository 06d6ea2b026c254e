"""A mock OpenTelemetry collector that decodes OTLP with the official messages, and a reader of /metrics."""

import secrets
from collections import namedtuple

from harness import wait_for
from mocks import HttpMock
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.trace.v1.trace_pb2 import Status
from prometheus_client.parser import text_string_to_metric_families

Span = namedtuple("Span", "name trace id parent kind start end failed attributes resource")


def read_attributes(attributes):
    return {each.key: getattr(each.value, each.value.WhichOneof("value")) for each in attributes}


def decode_spans(body):
    for group in ExportTraceServiceRequest.FromString(body).resource_spans:
        resource = read_attributes(group.resource.attributes)
        for span in (span for scope in group.scope_spans for span in scope.spans):
            ids = (span.trace_id.hex(), span.span_id.hex(), span.parent_span_id.hex())
            times = (span.start_time_unix_nano, span.end_time_unix_nano)
            failed = span.status.code == Status.STATUS_CODE_ERROR
            yield Span(span.name, *ids, span.kind, *times, failed, read_attributes(span.attributes), resource)


class Parent:
    """The span of a client."""

    def __init__(self, sampled=True):
        self.trace, self.id = secrets.token_hex(16), secrets.token_hex(8)
        self.header = f"00-{self.trace}-{self.id}-{int(sampled):02}"
        self.comment = f"/*traceparent='{self.header}'*/"


class Collector(HttpMock):
    """`replies` holds the responses to the next requests. Only the spans of a 200 are stored."""

    def __init__(self):
        super().__init__(self._receive)
        self.spans, self.replies = [], []
        self.settings = {"otlp_endpoint": self.url(""), "outbound_allow": "127.0.0.1/32"}

    def _receive(self, request):
        reply = self.replies.pop(0) if self.replies else (200, b"")
        if reply[0] == 200:
            self.spans.extend(list(decode_spans(request.body)))
        return reply

    def find(self, trace):
        return [span for span in self.spans if span.trace == trace]

    def wait_for_trace(self, trace, *names):
        """The spans of a trace in the order of their start, once it has as many of each name as `names`."""

        def has_all():
            found = [span.name for span in self.find(trace)]
            return all(found.count(name) >= names.count(name) for name in names)

        wait_for(has_all)
        return sorted(self.find(trace), key=lambda span: (span.start, -span.end))


def outline(spans, parent):
    """The tree below a span as text, such as `request(plan execute)`."""
    children = [(span.name, outline(spans, span.id)) for span in spans if span.parent == parent]
    return " ".join(f"{name}({below})" if below else name for name, below in children)


def read_families(server, **options):
    status, page = server.http("/metrics", **options)
    assert status == 200, page
    return {family.name: family for family in text_string_to_metric_families(page.decode())}


def read_metric(server, name, **labels):
    """The sum of the samples that have these labels."""
    samples = (sample for family in read_families(server).values() for sample in family.samples)
    return sum(each.value for each in samples if each.name == name and labels.items() <= each.labels.items())
