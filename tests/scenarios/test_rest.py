"""HTTP sources: paging, cursors, rate limits, authentication and presets, all against local mocks."""

import base64
import datetime
import json
import tempfile
import threading
import time
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

import jwt
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from mocks import HttpMock
from streams import StreamTest, create_tls, format_options

SECRET = "marker/7f3a+secret"
ROWS = [{"id": number} for number in range(1, 6)]
ALL = "1,2,3,4,5"
SELECT = "SELECT string_agg(id::text, ',' ORDER BY id) FROM s"
LOADED = "SELECT string_agg(id::text, ',' ORDER BY id) FROM t"
BY_TOKEN = {"rows": "$.data[*]", "paging": "token", "next": "$.next", "page_parameter": "after"}


def read_query(request):
    return dict(parse_qsl(urlsplit(request.path).query, keep_blank_values=True))


def read_form(request):
    return dict(parse_qsl(request.body.decode()))


def encode_basic(login):
    return "Basic " + base64.b64encode(login.encode()).decode()


def page_by_token(request, rows=ROWS):
    start = int(read_query(request).get("after", 0))
    return {"data": rows[start : start + 2], "next": str(start + 2) if start + 2 < len(rows) else None}


class Apis(StreamTest):
    @classmethod
    def settings(cls):
        authority = Path(cls.enterClassContext(tempfile.TemporaryDirectory()), "ca.crt")
        authority.write_text(create_tls()[0])
        return super().settings() | {"environment": {"SSL_CERT_FILE": str(authority)}}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.api = HttpMock(lambda _: (404, "no such route"))
        cls.addClassCleanup(cls.api.close)
        cls.key = rsa.generate_private_key(65537, 2048)

    def setUp(self):
        super().setUp()
        self.api.answers.clear()
        self.api.requests.clear()
        self.db.run(f"CREATE SECRET secret AS '{SECRET}'")

    def serve(self, respond, path="items"):
        """`respond` returns a JSON value, or a tuple as for HttpMock. Returns the list of future requests."""

        def encode(request):
            response = respond(request)
            return response if isinstance(response, tuple) else (200, json.dumps(response))

        self.api.answers[path] = encode
        self.api.requests[path] = []
        return self.api.requests[path]

    def serve_in_turn(self, *responses):
        remaining = iter(responses)
        return self.serve(lambda _: next(remaining))

    def define_source(self, columns="id bigint", **options):
        options = format_options({"url": self.api.url("items")} | options)
        return f"CREATE OR REPLACE SOURCE s ({columns}) TYPE http FORMAT json WITH ({options})"

    def create_source(self, columns="id bigint", **options):
        self.db.run(self.define_source(columns, **options))

    def create_pipeline(self, columns="id bigint", clauses=""):
        self.db.run(f"CREATE TABLE t ({columns})")
        self.db.run(f"CREATE PIPELINE p MANUAL INTO t {clauses} AS SELECT * FROM s")

    # Paging.

    def test_shapes_of_a_single_page(self):
        for response, rows, expected in [
            (ROWS, None, ALL),
            (ROWS[0], None, "1"),
            ({"data": ROWS}, "data", ALL),
            ({"edges": [{"node": row} for row in ROWS]}, "$.edges[*].node", ALL),
            ({"data": []}, "$.data[*]", ""),
            ((204, ""), "$.data", ""),
        ]:
            with self.subTest(response):
                self.serve_in_turn(response)
                self.create_source(rows=rows)
                self.assertEqual(self.db.run(SELECT), expected)

    def test_a_page_without_its_list_is_an_error(self):
        self.serve(lambda _: {"error": "try later", "items": None})
        for rows in ["$.data", "$.data[*].node", "$.items", "$.items[*]"]:
            self.create_source(rows=rows)
            self.assert_fails(SELECT, "^55000 the response has nothing at the path.*try later")
            self.create_source(rows=rows, rows_optional="true")
            self.assertEqual(self.db.run(SELECT), "")

    def test_every_kind_of_paging(self):
        def by_link(request):
            page = page_by_token(request)
            following = f', <{self.api.url("items")}?after={page["next"]}>; rel="next"' if page["next"] else ""
            return 200, json.dumps(page), {"Link": f'</items?after=0>; rel="first"{following}'}

        def by_url(request):
            page = page_by_token(request)
            return page | {"next": page["next"] and f"/items?after={page['next']}"}

        def by_last_id(request):
            page = page_by_token(request)
            return {"data": page["data"], "more": page["next"] is not None}

        def by_number(request):
            return {"data": ROWS[int(read_query(request)["page"]) * 2 :][:2]}

        def by_offset(request):
            # It returns fewer rows than requested, as APIs with a maximum do.
            return {"data": ROWS[int(read_query(request)["offset"]) :][:2]}

        for respond, options, queries in [
            (by_link, {"paging": "link"}, ["", "after=2", "after=4"]),
            (by_url, {"paging": "url", "next": "$.next"}, ["", "after=2", "after=4"]),
            (page_by_token, BY_TOKEN, ["", "after=2", "after=4"]),
            (by_last_id, BY_TOKEN | {"next": "$.data[*].id", "has_more": "$.more"}, ["", "after=2", "after=4"]),
            (by_number, {"paging": "page", "first_page": 0}, [f"page={n}" for n in range(4)]),
            (by_offset, {"paging": "offset", "page_size": 9}, [f"limit=9&offset={n}" for n in (0, 2, 4, 5)]),
        ]:
            with self.subTest(respond.__name__):
                requests = self.serve(respond)
                self.create_source(**{"rows": "$.data"} | options)
                self.assertEqual(self.db.run(SELECT), ALL)
                self.assertEqual([urlsplit(request.path).query for request in requests], queries)

    def test_paging_that_never_ends(self):
        self.serve(lambda _: {"data": ROWS, "next": "same"})
        for options in [BY_TOKEN, {"rows": "$.data", "paging": "page"}]:
            self.create_source(**options)
            self.assert_fails(SELECT, "^55000 the API returned a page that it had returned before")
        requests = self.serve(lambda _: {"data": ROWS, "next": len(requests)})
        self.create_source(**BY_TOKEN, max_pages=3)
        self.assert_fails(SELECT, "^54000 the API has more than 3 pages")
        self.assertEqual(len(requests), 3)

    def test_a_404_ends_only_a_pass_whose_next_page_was_a_guess(self):
        first, missing = {"data": ROWS, "next": "x", "more": True}, (404, "")
        for paging in "page", "offset":
            self.create_source(rows="$.data", paging=paging)
            self.serve_in_turn(first, missing)
            self.assertEqual(self.db.run(SELECT), ALL)
            self.serve_in_turn(missing)
            self.assert_fails(SELECT, "^55000 the API responded with 404")
        for options in [BY_TOKEN, {"rows": "$.data", "paging": "page", "has_more": "$.more"}]:
            self.create_source(**options)
            self.serve_in_turn(first, missing)
            self.assert_fails(SELECT, "^55000 the API responded with 404")

    def test_an_end_flag_ends_a_pass_whose_last_token_repeats(self):
        self.serve_in_turn({"data": ROWS[:2], "next": "x", "end": False}, {"data": ROWS[2:], "next": "x", "end": True})
        self.create_source(**BY_TOKEN, has_more="NOT $.end")
        self.assertEqual(self.db.run(SELECT), ALL)

    def test_graphql(self):
        def respond(request):
            start = int(json.loads(request.body)["variables"].get("after", 0))
            info = {"endCursor": str(start + 3), "hasNextPage": start == 0}
            return {"data": {"items": {"nodes": ROWS[start : start + 3], "pageInfo": info}}}

        requests = self.serve(respond)
        query = "query($after: String) { items(after: $after) { nodes { id } pageInfo { endCursor hasNextPage } } }"
        self.create_source(
            body=json.dumps({"query": query, "variables": {}}),
            rows="$.data.items.nodes",
            paging="token",
            next="$.data.items.pageInfo.endCursor",
            has_more="$.data.items.pageInfo.hasNextPage",
            page_parameter="$.variables.after",
        )
        self.assertEqual(self.db.run(SELECT), ALL)
        self.assertEqual([(r.method, r.headers["Content-Type"]) for r in requests], [("POST", "application/json")] * 2)
        self.serve(lambda request: respond(request) | {"errors": [{"message": "partly denied"}]})
        self.assert_fails(SELECT, "^HV000 the GraphQL query failed.*partly denied")

    # Pipelines.

    def test_a_failed_run_resumes_at_its_page_and_the_cursor_moves_after_the_last(self):
        rows = [{"id": n, "at": f"2024-01-0{9 - n}T00:00:00Z"} for n in range(1, 6)]
        rows[1]["id"] = "bad"
        self.serve(lambda r: (500, "broken") if read_query(r).get("after") == "4" else page_by_token(r, rows))
        url = self.api.url("items?since={{ cursor }}")
        self.create_source("id bigint, at timestamptz", url=url, initial_cursor="2020-01-01", **BY_TOKEN)
        self.create_pipeline("id bigint, at timestamptz", "ON ERROR DEAD LETTER INTO bad WITH (cursor = 'at')")
        self.assertIn("500", self.run_pipeline())
        self.assertEqual(self.db.run("SELECT cursor FROM sys.pipelines"), "")
        requests = self.serve(lambda request: page_by_token(request, rows))
        self.assertEqual(self.run_pipeline(), "")
        self.assertEqual({read_query(request)["since"] for request in requests}, {"2020-01-01"})
        self.assertEqual(self.db.run(LOADED), "1,3,4,5")
        self.assertEqual(self.db.run("SELECT position, line FROM bad"), f"page 1, row 2|{json.dumps(rows[1])}")
        requests = self.serve(lambda _: {"data": [{"id": 6, "at": "2024-02-01T00:00:00Z"}]})
        self.assertEqual(self.run_pipeline(), "")
        self.assertEqual(list(map(read_query, requests)), [{"since": "2024-01-08T00:00:00Z"}])
        self.assertEqual(self.db.run(LOADED), "1,3,4,5,6")
        self.db.run("ALTER PIPELINE p RESTART AT '2024-01-20 00:00+00'")
        self.assertEqual(self.run_pipeline(), "")
        self.assertEqual(read_query(requests[-1]), {"since": "2024-01-20T00:00:00Z"})

    def test_the_cursor_does_not_pass_an_edit_between_two_pages(self):
        rows = [{"id": n, "v": "old", "at": "2024-01-01T00:00:00+00:00"} for n in (1, 2, 3)]

        def respond(request):
            query = read_query(request)
            if "after" in query and rows[0]["v"] == "old":
                for row in rows[0], rows[2]:
                    row.update(v="new", at=datetime.datetime.now(datetime.UTC).isoformat())
            since = datetime.datetime.fromisoformat(query["since"])
            return page_by_token(request, [row for row in rows if datetime.datetime.fromisoformat(row["at"]) >= since])

        self.serve(respond)
        url = self.api.url("items?since={{ cursor }}")
        self.create_source("id int, v text, at timestamptz", url=url, initial_cursor="2020-01-01T00:00:00Z", **BY_TOKEN)
        self.create_pipeline("id int PRIMARY KEY, v text, at timestamptz", "ON CONFLICT DO UPDATE WITH (cursor = 'at')")
        for expected in "old\nold\nnew", "new\nold\nnew":
            self.assertEqual(self.run_pipeline(), "")
            self.assertEqual(self.db.run("SELECT v FROM t ORDER BY id"), expected)

    def test_an_expired_page_pauses_until_a_restart(self):
        self.serve_in_turn({"data": ROWS[:2], "next": "x"}, (200, "<html>"), (410, ""), {"data": ROWS[2:]})
        self.create_source(**BY_TOKEN)
        self.create_pipeline()
        self.assertIn("not valid JSON", self.run_pipeline())
        self.run_pipeline()
        self.assertIn("410 Gone for the stored page", self.wait_paused())
        self.db.run("ALTER PIPELINE p RESTART")
        self.assertEqual(self.run_pipeline(), "")
        self.assertEqual(self.db.run(LOADED), ALL)
        self.assertEqual(read_query(self.api.requests["items"][-1]), {})

    def test_an_expired_page_can_begin_the_pass_again(self):
        rows = [{"id": n, "at": 10 + n} for n in range(1, 6)]
        first, expired = {"data": rows[:2], "next": "x"}, (400, '[{"errorCode": "INVALID_QUERY_LOCATOR"}]')
        requests = self.serve_in_turn(first, expired, expired, first, {"data": rows[2:]})
        url = self.api.url("items?since={{ cursor }}")
        self.create_source("id int, at int", url=url, initial_cursor="7", on_expired_page="restart", **BY_TOKEN)
        self.create_pipeline("id int PRIMARY KEY, at int", "ON CONFLICT DO UPDATE WITH (cursor = 'at')")
        self.assertIn("a page that has expired", self.run_pipeline())
        self.assertEqual(self.run_pipeline(), "")
        self.assertEqual(self.db.run(LOADED), ALL)
        self.assertEqual([read_query(request).get("after") for request in requests], [None, "x", "x", None, "x"])
        self.assertEqual({read_query(request)["since"] for request in requests}, {"7"})

    def test_a_used_up_quota_does_not_pause(self):
        self.create_source()
        self.create_pipeline()
        for response in [
            (403, '[{"message": "TotalRequests Limit exceeded.", "errorCode": "REQUEST_LIMIT_EXCEEDED"}]'),
            (403, "", {"Retry-After": 86400}),
            (403, "", {"X-RateLimit-Reset": int(time.time() + 86400) * 1000}),
        ]:
            self.serve(lambda _, response=response: response)
            self.assertIn("403 Forbidden", self.run_pipeline())
            self.assertNotEqual(self.db.run("SELECT state FROM sys.pipelines"), "paused")
        reset = {"X-RateLimit-Remaining": 0, "X-RateLimit-Reset": int(time.time())}
        requests = self.serve_in_turn((403, "", reset), ROWS)
        self.assertEqual(self.run_pipeline(), "")
        self.assertGreaterEqual(requests[1].at - requests[0].at, 1)
        self.assertEqual(self.db.run(LOADED), ALL)

    def test_a_kill_in_the_middle_of_a_pass_repeats_no_row(self):
        # A wait for the API commits the pages before it.
        self.serve(lambda r: (429, "", {"Retry-After": 600}) if "after" in read_query(r) else page_by_token(r))
        self.create_source(**BY_TOKEN)
        self.create_pipeline()
        self.db.run("EXECUTE PIPELINE p")
        self.wait_result(LOADED, "1,2")
        requests = self.serve(page_by_token)
        self.restart_server()
        self.wait_result(LOADED, ALL)
        self.assertEqual(list(map(read_query, requests)), [{"after": "2"}, {"after": "4"}])

    def test_replace_changes_nothing_unless_all_pages_arrive(self):
        self.serve(page_by_token)
        self.create_source(**BY_TOKEN)
        self.create_pipeline(clauses="WITH (mode = 'replace')")
        self.assertEqual(self.run_pipeline(), "")
        self.serve_in_turn({"data": [{"id": 7}], "next": "x"}, (200, "<html>"))
        self.assertIn("not valid JSON", self.run_pipeline())
        self.assertEqual(self.db.run(LOADED), ALL)
        self.serve(lambda request: page_by_token(request, ROWS[2:]))
        self.assertEqual(self.run_pipeline(), "")
        self.assertEqual(self.db.run(LOADED), "3,4,5")

    def test_a_refused_login_pauses(self):
        self.serve(lambda request: (401, f"unknown {request.headers['Authorization']}"))
        self.create_source(token="SECRET secret")
        self.assertEqual(
            self.db.error(SELECT),
            "28000 the API responded with 401 Unauthorized | The response was: unknown Bearer ***",
        )
        self.create_pipeline()
        self.run_pipeline()
        self.assertIn("401 Unauthorized", self.wait_paused())
        self.assert_not_disclosed(SECRET)

    def test_the_cursor_is_escaped_and_formatted(self):
        requests = self.serve(lambda _: [])
        template = {
            "url": self.api.url("items?since={{cursor}}&x=1"),
            "body": '{"text": "from {{ cursor }}", "value": {{ cursor }}}',
        }
        for cursor, cursor_format, expected in [
            ('a&b="c"\\ 上#', None, 'a&b="c"\\ 上#'),
            ("17", None, 17),
            ("2024-02-03 04:05:06+02", None, "2024-02-03T02:05:06Z"),
            ("2024-02-03 04:05:06+02", "date", "2024-02-03"),
            ("1970-01-01 00:01:00+00", "unix", 60),
            ("1970-01-01 00:01:00+00", "unix_ms", 60000),
        ]:
            self.create_source(**template, initial_cursor=cursor, cursor_format=cursor_format)
            self.db.run(SELECT)
            self.assertEqual(read_query(requests[-1]), {"since": str(expected), "x": "1"})
            self.assertEqual(json.loads(requests[-1].body), {"text": f"from {expected}", "value": expected})

    # Limits and failures.

    def test_rate_limit_and_retry_after(self):
        requests = self.serve(page_by_token)
        self.create_source(**BY_TOKEN, rate_limit="5/s")
        started = time.monotonic()
        self.assertEqual(self.db.run(SELECT), ALL)
        self.assertGreaterEqual(requests[2].at - started, 0.4)
        past = {"Retry-After": "Wed, 21 Oct 2015 07:28:00 GMT"}
        requests = self.serve_in_turn((429, "", {"Retry-After": 1}), (403, "", past), {"data": ROWS})
        self.assertEqual(self.db.run(SELECT), ALL)
        self.assertGreaterEqual(requests[1].at - requests[0].at, 1)

    def test_failures_are_retried_or_reported(self):
        self.create_source()
        self.serve_in_turn((503, ""), ROWS)
        self.assertEqual(self.db.run(SELECT), ALL)
        for response, pattern, count in [
            ((500, "oops"), "^HV000 the API responded with 500.*oops", 3),
            ((429, "", {"Retry-After": 86400}), "^HV000 .*asks to wait 86400 seconds", 1),
            ((403, "", {"X-RateLimit-Remaining": 0, "X-RateLimit-Reset": 600}), "^HV000 .*wait 600 seconds", 1),
            ((403, "", {"X-RateLimit-Remaining": 9, "X-RateLimit-Reset": 600}), "^42501 ", 1),
            ((403, '[{"errorCode": "API_DISABLED_FOR_ORG"}]'), "^42501 ", 1),
            ((403, ""), "^42501 ", 1),
            ((404, ""), "^55000 the API responded with 404", 1),
            ((200, '[{"id": 1}'), "^08P01 .*not valid JSON", 1),
            ((200, b"\xff"), "^08P01 .*not UTF-8", 1),
            ((200, b" " * (33 << 20)), "^54000 the response exceeds the limit of 32 MiB", 1),
        ]:
            with self.subTest(pattern):
                requests = self.serve(lambda _, response=response: response)
                self.assert_fails(SELECT, pattern)
                self.assertEqual(len(requests), count)

    def test_a_silent_api_times_out_and_can_be_cancelled(self):
        released = threading.Event()
        self.addCleanup(released.set)
        self.serve(lambda _: released.wait(60) and [])
        self.create_source(timeout="100 ms")
        self.assert_fails(SELECT, "^08006 .*did not respond in time")
        self.create_source()
        impatient = self.server.connect(self.tenant, options="-c statement_timeout=200")
        self.addCleanup(impatient.close)
        self.assertRegex(impatient.error(SELECT), "^57014 ")

    def test_invalid_options(self):
        for name, options in [
            ("url", {"url": "items"}),
            ("url", {"url": self.api.url("").replace("//", "//ann:pw@")}),
            ("url", {"url": self.api.url("{{ page }}")}),
            ("body", {"body": "{"}),
            ("body", {"body": '{"query": "{ items(since: {{ cursor }}) }"}'}),
            ("headers", {"headers": '{"Authorization": "x"}'}),
            ("paging", {"next": "$.next"}),
            ("next", {"paging": "url"}),
            ("page_parameter", {"paging": "page", "page_parameter": "$.page"}),
            ("rate_limit", {"rate_limit": "0/s"}),
            ("timeout", {"timeout": "soon"}),
            ("preset", {"preset": "unknown"}),
            ("token", {"token": "literal"}),
            ("token_url", {"client_id": "c", "client_secret": "SECRET secret"}),
            ("several ways", {"token": "SECRET secret", "user": "ann", "password": "SECRET secret"}),
        ]:
            with self.subTest(options):
                self.assert_fails(self.define_source(**options), f"^22023 .*{name}")
        self.create_source()
        self.db.run("CREATE TABLE t (id bigint)")
        self.assert_fails("CREATE PIPELINE p ON CHANGE INTO t AS SELECT id FROM s", "^(0A000|42...) ")

    def test_no_request_goes_to_a_forbidden_address_or_another_origin(self):
        with self.listen_at_forbidden_address() as (host, port):
            forbidden = f"http://{host}:{port}/items"
            issuer = {"token_url": forbidden, "client_id": "c", "client_secret": "SECRET secret"}
            for response, options, pattern in [
                (ROWS, {"url": forbidden}, "^42501 "),
                (ROWS, issuer, "^42501 "),
                ({"next": forbidden}, {"paging": "url", "next": "$.next"}, "^42501 the next page has another origin"),
                ((200, "[]", {"Link": f"<{forbidden}>; rel=next"}), {"paging": "link"}, "^42501 the next page"),
                ((302, "", {"Location": forbidden}), {}, "^55000 .*Redirects are not followed"),
            ]:
                with self.subTest(options):
                    self.serve_in_turn(response)
                    self.create_source(**options)
                    self.assert_fails(SELECT, pattern)

    # Authentication.

    def test_https(self):
        api = HttpMock(lambda _: (200, json.dumps(ROWS)))
        self.addCleanup(api.close)

        def accept():
            connection, address = api.server.socket.accept()
            return create_tls()[1].wrap_socket(connection, server_side=True), address

        api.server.get_request = accept
        self.create_source(url=api.url("items").replace("http:", "https:"))
        self.assertEqual(self.db.run(SELECT), ALL)

    def test_fixed_credentials(self):
        requests = self.serve(lambda _: ROWS)
        for options, header, expected in [
            ({"token": "SECRET secret"}, "Authorization", f"Bearer {SECRET}"),
            ({"token": "SECRET secret", "token_header": "X-Api-Key"}, "X-Api-Key", SECRET),
            ({"user": "ann", "password": "SECRET secret"}, "Authorization", encode_basic(f"ann:{SECRET}")),
            ({"headers": '{"Accept": "application/vnd.x+json"}'}, "Accept", "application/vnd.x+json"),
        ]:
            self.create_source(**options)
            self.assertEqual(self.db.run(SELECT), ALL)
            self.assertEqual(requests[-1].headers.get_all(header), [expected])

    def test_changing_a_request_needs_the_right_to_use_its_secret(self):
        self.create_source(token="SECRET secret")
        self.db.run("CREATE ROLE ann; GRANT CREATE ON SCHEMA public TO ann; ALTER SOURCE s OWNER TO ann; SET ROLE ann")
        for option in [{"url": self.api.url("other")}, {"body": "{}"}, {"method": "POST"}]:
            self.assert_fails(f"ALTER SOURCE s SET ({format_options(option)})", "^42501 permission denied for secret")
        self.db.run("ALTER SOURCE s SET (rate_limit = '1/s')")

    def test_a_next_address_with_the_credential_is_not_stored(self):
        self.serve(lambda _: {"next": f"/items?key={SECRET}"})
        self.create_source(token="SECRET secret", paging="url", next="$.next")
        self.assert_fails(SELECT, "^55000 the address of the next page contains a credential")

    def test_client_credentials_and_a_revoked_token(self):
        def respond(request):
            is_revoked = request.headers["Authorization"] == "Bearer access-1" and "after" in read_query(request)
            return (401, "") if is_revoked else page_by_token(request)

        requests = self.serve(respond)
        grants = self.serve(lambda _: {"access_token": f"access-{len(grants)}", "expires_in": 3600}, "token")
        self.create_source(**BY_TOKEN, token_url="/token", client_id="c", client_secret="SECRET secret", scope="a b")
        self.assertEqual(self.db.run(SELECT), ALL)
        self.assertEqual([request.headers["Authorization"][-1] for request in requests], list("1122"))
        self.assertEqual(read_form(grants[0]), {"grant_type": "client_credentials", "scope": "a b"})
        self.assertEqual(grants[0].headers["Authorization"], encode_basic("c:marker%2F7f3a%2Bsecret"))
        self.serve(lambda _: (401, ""))
        self.assert_fails(SELECT, "^28000 the API responded with 401")
        self.serve(lambda _: (400, json.dumps({"error": "invalid_client", "error_description": SECRET})), "token")
        self.assert_fails(SELECT, r"^28000 the token endpoint refused .*invalid_client: \*\*\*$")

    def test_a_token_is_renewed_before_it_expires(self):
        requests = self.serve_in_turn((429, "", {"Retry-After": 1}), ROWS)
        grants = self.serve(lambda _: {"access_token": f"access-{len(grants)}", "expires_in": "1"}, "token")
        self.create_source(token_url="/token", client_id="c", client_secret="SECRET secret")
        self.assertEqual(self.db.run(SELECT), ALL)
        self.assertEqual([r.headers["Authorization"] for r in requests], ["Bearer access-1", "Bearer access-2"])

    def test_a_new_refresh_token_is_stored_even_if_the_read_fails(self):
        tokens = [SECRET]

        def rotate(request):
            if read_form(request) != {"grant_type": "refresh_token", "refresh_token": tokens[-1], "client_id": "c"}:
                return 400, '{"error": "invalid_grant"}'
            tokens.append(f"rotated-token-{len(tokens)}")
            return {"access_token": "access-token", "refresh_token": tokens[-1]}

        self.serve(rotate, "token")
        self.create_source(token_url="/token", client_id="c", refresh_token="SECRET secret")
        self.db.run("BEGIN")
        self.assert_fails(SELECT, "^55000 the API responded with 404")
        self.db.run("ROLLBACK")
        self.serve(lambda _: ROWS)
        self.create_pipeline()
        self.assertEqual(self.run_pipeline(), "")
        self.assertEqual(self.db.run(LOADED), ALL)
        self.assertEqual(self.db.run(SELECT), ALL)
        self.assertEqual(len(tokens), 4)
        self.assert_not_disclosed(*tokens, "access-token")

    # Presets. Every URL is overridden or relative, so that no request leaves the mock.

    def serve_jwt_grant(self, path, audience, layout):
        """Stores the private key as the secret `key`. Returns the list of the claims that arrive."""
        pem = self.key.private_bytes(serialization.Encoding.PEM, layout, serialization.NoEncryption())
        self.db.run(f"CREATE SECRET key AS '{pem.decode()}'")
        claims = []

        def grant(request):
            form = read_form(request)
            assert form["grant_type"] == "urn:ietf:params:oauth:grant-type:jwt-bearer"
            claims.append(jwt.decode(form["assertion"], self.key.public_key(), ["RS256"], audience=audience, leeway=5))
            return {"access_token": "granted"}

        self.serve(grant, path)
        return claims

    def test_salesforce(self):
        layout = serialization.PrivateFormat.TraditionalOpenSSL
        claims = self.serve_jwt_grant("services/oauth2/token", "https://login.salesforce.com", layout)
        path = "services/data/v60.0/query"
        records = [
            {"attributes": {"type": "Account"}, "Id": f"00{n}", "SystemModstamp": f"2024-01-0{n}T10:00:00.000+0000"}
            for n in (1, 2)
        ]
        queries = self.serve(
            lambda _: {"done": False, "nextRecordsUrl": f"/{path}/01g-1", "records": records[:1]}, path
        )
        rest = self.serve(lambda _: {"done": True, "records": records[1:]}, f"{path}/01g-1")
        soql = "SELECT Id, SystemModstamp FROM Account WHERE SystemModstamp >= "
        self.create_source(
            "id text FROM '$.Id', at timestamptz FROM '$.SystemModstamp'",
            preset="salesforce",
            url=self.api.url(f"{path}?q={soql}{{{{ cursor }}}}"),
            client_id="app",
            jwt_subject="ann",
            private_key="SECRET key",
        )
        self.create_pipeline("id text PRIMARY KEY, at timestamptz", "ON CONFLICT (id) DO UPDATE WITH (cursor = 'at')")
        self.assertEqual([self.run_pipeline(), self.run_pipeline()], ["", ""])
        self.assertEqual(self.db.run(LOADED), "001,002")
        times = [read_query(request)["q"].removeprefix(soql) for request in queries]
        self.assertEqual(times, ["1970-01-01T00:00:00Z", "2024-01-02T10:00:00Z"])
        self.assertEqual({request.headers["Authorization"] for request in queries + rest}, {"Bearer granted"})
        self.assertEqual((claims[0]["iss"], claims[0]["sub"]), ("app", "ann"))

    def test_google_analytics(self):
        claims = self.serve_jwt_grant("token", self.api.url("token"), serialization.PrivateFormat.PKCS8)
        path = "v1beta/properties/1:runReport"
        rows = [
            {"dimensionValues": [{"value": f"2024010{n}"}], "metricValues": [{"value": f"{n}0"}]} for n in (1, 2, 3)
        ]

        def report(request):
            page = rows[json.loads(request.body)["offset"] :][:2]
            return {"rowCount": len(rows)} | ({"rows": page} if page else {})

        self.serve(report, path)
        self.create_source(
            "day date FROM '$.dimensionValues[0].value', users bigint FROM '$.metricValues[0].value'",
            preset="ga4",
            url=self.api.url(path),
            token_url=self.api.url("token"),
            body='{"dateRanges": [{"startDate": "{{ cursor }}", "endDate": "today"}]}',
            client_id="robot",
            private_key="SECRET key",
        )
        clauses = "ON CONFLICT (day) DO UPDATE WITH (cursor = 'day', lookback = '1 day')"
        self.create_pipeline("day date PRIMARY KEY, users bigint", clauses)
        self.assertEqual(self.run_pipeline(), "")
        rows[1]["metricValues"][0]["value"] = "25"
        self.assertEqual(self.run_pipeline(), "")
        self.assertEqual(self.db.run("SELECT * FROM t ORDER BY day"), "2024-01-01|10\n2024-01-02|25\n2024-01-03|30")
        self.assertEqual(
            [(body["dateRanges"][0]["startDate"], body["offset"], body["limit"]) for body in self.api.bodies(path)],
            [(day, offset, 10000) for day in ("2015-08-14", "2024-01-02") for offset in (0, 2, 3)],
        )
        self.assertEqual(claims[0]["scope"], "https://www.googleapis.com/auth/analytics.readonly")
