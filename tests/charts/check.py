"""Charts as psql, psycopg, pgjdbc, Chromium and poppler see them. `tests/src/it/charts.rs` runs one function on a fresh server:
check.py FUNCTION HTTP_PORT SERVER_PID, with PGPORT and its kin set.

`./dev charts` sets SIGHTLINE_CHART_SHEET, where the contact sheet is written; with --record the golden pictures are written anew."""

import base64
import contextlib
import io
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

import psycopg
from PIL import Image, ImageChops, ImageFilter
from playwright.sync_api import expect, sync_playwright

HERE = Path(__file__).resolve().parent
FONT = HERE.parent.parent / "functions/chart/src/font/NotoSansCJKsc-subset.otf"
ORIGIN = f"http://127.0.0.1:{sys.argv[2]}"
WIDTH, HEIGHT = 560, 340
db = psycopg.connect(autocommit=True)


def one(sql, *parameters, **how):
    return db.execute(sql, parameters or None, **how).fetchone()[0]


def run(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout


def psql(line):
    return run("psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-c", line)


def get(path, status=200, **headers):
    """The body and the headers."""
    request = urllib.request.Request(ORIGIN + urllib.parse.quote(path, "/?&=%+"), headers={k.replace("_", "-"): v for k, v in headers.items()})
    try:
        response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request)
    except urllib.error.HTTPError as error:
        response = error
    body = response.read()
    assert response.status == status, (path, response.status, body[:300])
    return body, response.headers


def picture(png):
    return Image.open(io.BytesIO(png)).convert("RGB")


def unlike(a, b, blur=0):
    """The share of pixels that differ visibly. Another program smooths edges otherwise, which a blur takes out."""
    assert a.size == b.size, (a.size, b.size)
    red, green, blue = ImageChops.difference(*(image.filter(ImageFilter.BoxBlur(blur)) for image in (a, b))).split()
    return sum(ImageChops.lighter(ImageChops.lighter(red, green), blue).histogram()[32:]) / a.width / a.height


@contextlib.contextmanager
def chromium(width=1200):
    """A page, whose script may not fail, nor be stopped by a policy, nor ask anybody but the server."""
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"), args=["--disable-lcd-text", "--font-render-hinting=none", "--no-proxy-server"])
        page, wrong = browser.new_page(viewport={"width": width, "height": 900}, permissions=["clipboard-read", "clipboard-write"]), []
        page.on("pageerror", lambda error: wrong.append(error))
        page.on("console", lambda message: "Content Security" in message.text and wrong.append(message.text))
        page.on("request", lambda request: request.url.startswith((ORIGIN, "data:")) or wrong.append(request.url))
        expect.set_options(timeout=60_000)
        yield page
        assert not wrong, wrong


def pictures():
    script = (HERE / "gallery.sql").read_text()
    names, sheet = re.findall(r'CREATE CHART "?(\w+)', script), os.environ.get("SIGHTLINE_CHART_SHEET")
    for side, locale in enumerate(("en", "zh"), 1):
        db.execute(f"CREATE SCHEMA {locale}; SET search_path = {locale}")
        db.execute(re.sub(r"\{([^{}|]*)\|([^{}|]*)\}", lambda both: both[side], script))

    def drawn(name, locale, theme, kind="png"):
        return get(f"/charts/sightline/{locale}.{name}.{kind}?w={WIDTH}&h={HEIGHT}&theme={theme}")[0]

    golden = [("en", "light"), ("zh", "dark")]
    looks = sorted(golden + [("en", "dark"), ("zh", "light")]) if sheet else golden
    images = {(name, *look): picture(drawn(name, *look)) for name in names for look in looks}
    if sheet:
        whole = Image.new("RGB", (8 * (WIDTH + 4), -(-len(images) // 8) * (HEIGHT + 4)), "gray")
        for n, image in enumerate(images.values()):
            whole.paste(image, (n % 8 * (WIDTH + 4) + 2, n // 8 * (HEIGHT + 4) + 2))
        whole.save(sheet)
    for key in [(name, *look) for name in names for look in golden] + [("bar_stack", "en", "print"), ("lines", "zh", "report")]:
        image, file = images.get(key) or picture(drawn(*key)), HERE / "golden" / ("-".join(key) + ".png")
        if os.environ.get("SIGHTLINE_CHART_RECORD"):
            image.quantize(128, Image.Quantize.MAXCOVERAGE, dither=Image.Dither.NONE).save(file, optimize=True)
        assert unlike(image, picture(file.read_bytes())) < 0.0002, f"{file.name} looks otherwise: see ./dev charts, then ./dev charts --record"
    font = f"@font-face{{font-family:'Noto Sans CJK SC';src:url(data:font/otf;base64,{base64.b64encode(FONT.read_bytes()).decode()})}}"
    with chromium(WIDTH) as page:
        page.set_content(f"<style>{font}body{{margin:0}}svg{{display:block}}</style>" + "".join(drawn(name, "zh", "dark", "svg").decode() for name in names))
        seen = picture(page.screenshot(full_page=True))
    for n, name in enumerate(names):
        differs = unlike(seen.crop((0, n * HEIGHT, WIDTH, (n + 1) * HEIGHT)), images[name, "zh", "dark"], 1)
        assert differs < 0.005, (name, differs)


def sales():
    db.execute("""CREATE TABLE sales AS SELECT date '2025-01-01' + i / 2 AS day, (ARRAY['华东', '</script><script>boom()</script>'])[i % 2 + 1] AS region,
                      i % 2 * 500 + i AS revenue FROM generate_series(0, 199) i;
                  CREATE CHART 营收 (since date DEFAULT '2025-01-01') AS SELECT * FROM sales WHERE day >= since VISUALISE DRAW line LABEL title => '每日营收';
                  CREATE CHART total AS SELECT count(*) AS sold, 1 / (count(*) - 202) AS risky FROM sales;
                  CREATE CHART bars AS SELECT region, sum(revenue) FROM sales GROUP BY 1;
                  CREATE DASHBOARD ops REFRESH EVERY '1 second' AS ROW (total WIDTH 4, bars), ROW (营收), ROW (营收) HEIGHT 400""")


def of_sixel(data):
    width, height, body = re.fullmatch(r'\x1bP0;1q"1;1;(\d+);(\d+)(.*)\x1b\\\n', data.decode()).groups()
    image, colors, x, y = Image.new("RGB", (int(width), int(height))), {}, 0, 0
    for register, rgb, count, sixel in re.findall(r"#(\d+)(?:;2;([\d;]+))?|(?:!(\d+))?(.)", body):
        if register:
            color = colors.setdefault(register, rgb and tuple(int(v) * 255 // 100 for v in rgb.split(";")))
        elif sixel in "$-":
            x, y = 0, y + 6 * (sixel == "-")
        else:
            for row in (row for row in range(6) if ord(sixel) - 63 >> row & 1):
                image.paste(color, (x, y + row, x + int(count or 1), y + row + 1))
            x += int(count or 1)
    return image


def files_and_drivers():
    sales()
    query, files = "SELECT * FROM sales", {}
    for kind in ("png", "svg", "pdf", "html", "sixel"):
        files[kind] = one(f"SELECT image FROM chart(({query}), title => '每日营收', format => %s)", kind)
        Path("wanted").write_bytes(files[kind])
        for source, more in [(query, ", TITLE '每日营收'"), ("SELECT * FROM chart('营收')", ""), (f"{query} VISUALISE LABEL title => '每日营收'", "")]:
            psql(rf"\copy ({source}) TO 'x.{kind}' (FORMAT {kind}{more})")
            run("cmp", f"x.{kind}", "wanted")
            assert psql(f"COPY ({source}) TO STDOUT (FORMAT {kind}{more})") == files[kind]
    db.execute("CREATE TABLE kept AS SELECT * FROM chart('营收')")
    assert psql(r"\copy kept TO PROGRAM 'cat' (FORMAT png)") == files["png"] and psql(r"\copy kept TO pstdout (FORMAT svg)") == files["svg"]
    assert one("SELECT image FROM chart('营收')", binary=True) == files["png"] == base64.b64decode(one("SELECT data_uri FROM kept").removeprefix("data:image/png;base64,"))
    db.execute("ALTER CHART 营收 RENAME TO daily")
    assert run("java", "-cp", "/usr/share/java/postgresql.jar", HERE / "Image.java", "SELECT * FROM chart('daily', width => ?)") == files["png"] * 7
    assert "┤" in psql(f"{query} VISUALISE DRAW line").decode().splitlines()[2] and one(f"{query} VISUALISE DRAW line") == "png"
    assert picture(one("SELECT image FROM chart('daily', scale => 2)")).size == (1600, 900)
    assert {"每日营收", "华东"} <= set(run("pdftotext", "x.pdf", "-").decode().split())
    (font,) = run("pdffonts", "x.pdf").decode().splitlines()[2:]
    assert "NotoSansCJK" in font and "yes yes yes" in font, font
    assert unlike(picture(run("pdftoppm", "-r", "384", "-png", "x.pdf")).reduce(4), picture(files["png"]), 1) < 0.005
    assert unlike(of_sixel(files["sixel"]), picture(files["png"])) < 0.0002


def addresses():
    sales()
    chart, board = "/charts/sightline/营收", "/dashboards/sightline/ops"
    for kind in ("png", "svg", "pdf", "html", "txt", "json", "csv"):
        body, headers = get(f"{chart}.{kind}?since=2025-03-01&w=400&h=300&scale=2&theme=dark&tz=Asia/Shanghai")
        image, mime = db.execute(f"SELECT image, mime FROM chart('营收', since => '2025-03-01', width => 400, height => 300, scale => 2, theme => 'dark', format => '{kind}')").fetchone()
        assert (body, headers.get_content_type()) == (image, mime) and headers["Content-Security-Policy"].startswith("default-src 'none'")
    assert json.loads(get(f"{chart}.json?since=2025-04-10")[0])["data"][1] == {"day": "2025-04-10", "region": "华东", "revenue": 198}
    for wrong in ("w=20000&h=20000", "since=soon", "y=day", "theme=pink", "tz=Mars", "title=%5C')%20x&nothing=1"):
        get(f"{chart}.png?{wrong}", 400)
    for missing in ("/charts/sightline/nothing.png", "/charts/nobody/total.png", f"{chart}.gif"):
        get(missing, 404)
    get(chart, 401, Host="rebound.example")
    Path("ops.pdf").write_bytes(get(f"{board}.pdf")[0])
    assert [page.count("每日营收") for page in run("pdftotext", "ops.pdf", "-").decode().split("\f")] == [1, 1, 0]

    # The version of the rows decides, not the picture.
    tags = {path: get(path)[1]["ETag"] for path in (chart, board)}
    for change, status in [("SELECT 1", 304), ("OPTIMIZE TABLE sales", 304), ("UPDATE sales SET revenue = 0 WHERE revenue = 0", 200)]:
        db.execute(change)
        for path, tag in tags.items():
            get(path, status, If_None_Match=tag)
    db.execute("CREATE CHART clock AS SELECT * FROM kpi((SELECT 1), title => now()); CREATE CHART me AS SELECT current_user::text, 1")
    get("/charts/sightline/clock", If_None_Match=get("/charts/sightline/clock")[1]["ETag"])

    db.execute("CREATE ROLE ann LOGIN PASSWORD 'a'; GRANT SELECT ON CHART 营收, me TO ann")
    db.execute("ALTER ROLE sightline PASSWORD 's'")
    ann, root, thief = ("Basic " + base64.b64encode(pair).decode() for pair in (b"ann:a", b"sightline:s", b"ann:b"))
    assert "Basic" in get(chart, 401)[1]["WWW-Authenticate"]
    get(chart, 401, Authorization=thief)
    get(board, 403, Authorization=ann)
    assert [get("/charts/sightline/me.csv", Authorization=who)[0].split()[1] for who in (ann, root) * 2] == [b"ann,1", b"sightline,1"] * 2
    db.execute("GRANT SELECT ON DASHBOARD ops TO ann; SET ROLE ann")
    signed, page, over = one("SELECT chart_url('营收.svg?since=2025-03-01', interval '1 hour')"), one("SELECT dashboard_url('ops')"), one("SELECT chart_url('me', '1 microsecond')")
    token = one("SELECT chart_token('1 hour')")
    db.execute("RESET ROLE")
    assert get(signed)[0] == get(f"{chart}.svg?since=2025-03-01", Authorization=f"Bearer {token}")[0] and b">200<" in get(f"{page}&panel=0&w=300")[0]
    get("/charts/sightline/total", 403, Authorization=f"Bearer {token}")
    for forged in (over, signed.replace("03-01", "02-01"), signed.replace(".svg", ".csv"), signed + "&since=2025-01-01", signed[:-2], f"{chart}?signature={token}"):
        get(forged, 401)
    get(chart, 401, Authorization="Bearer " + signed.split("signature=")[1])
    tag = get(signed)[1]["ETag"]
    db.execute("REVOKE SELECT ON CHART 营收 FROM ann")
    get(signed, 403, If_None_Match=tag)
    db.execute("ALTER ROLE ann PASSWORD 'new'")
    get(page, 401)


def pages():
    sales()
    db.execute("CREATE CHART fine AS SELECT timestamptz '2025-01-01' + i * interval '1 second' AS at, i % 97 AS v FROM generate_series(1, 50000) i")
    with chromium() as page:
        page.goto(f"{ORIGIN}/charts/sightline/营收.html")
        page.mouse.move(400, 250)
        expect(page.locator(".tip")).to_contain_text("<script>boom()")
        page.locator("text[data-key='0']").click()
        expect(page.locator("[data-series='0']")).to_be_hidden()
        for key in ("Home", "ArrowRight"):
            page.keyboard.press(key)
        expect(page.locator(".tip")).to_have_text("2025年1月2日 ● 华东: 2")
        for button, read, wanted in [("复制数据", "readText()", get("/charts/sightline/营收.csv")[0].decode()), ("复制图片", "read().then(all => all[0].types)", ["image/png"])]:
            page.get_by_text(button).click()
            expect(page.get_by_text("已复制")).to_be_visible()
            assert page.evaluate(f"navigator.clipboard.{read}") == wanted

        page.goto(f"{ORIGIN}/charts/sightline/fine.html")
        page.drag_and_drop("svg", "svg", source_position={"x": 300, "y": 200}, target_position={"x": 320, "y": 200})
        expect(page.locator(".note")).to_be_empty()
        values = [int(line.split(",")[1]) for line in json.loads(page.get_attribute("figure", "data-chart"))["csv"].split()[1:]]
        assert 1000 < len(values) < 2000 and all((b - a) % 97 == 1 for a, b in zip(values, values[1:])), "a zoom has every row"
        page.keyboard.press("Escape")
        expect(page.locator(".note")).to_contain_text("M4")

        page.set_viewport_size({"width": 390, "height": 800})
        page.goto(f"{ORIGIN}/dashboards/sightline/ops")
        expect(page.locator("svg").last).to_have_attribute("width", "366")
        assert page.evaluate("document.documentElement.scrollWidth") == 390
        for shown in ("201", "division by zero", "203"):
            db.execute("INSERT INTO sales VALUES ('2025-05-01', '华东', 1)")
            expect(page.locator("section").first).to_contain_text(shown)
            assert get("/dashboards/sightline/ops.txt")[0].decode().count("每日营收") == 2, "one that fails leaves the others"


def many_rows():
    rows = 10_000_000 if os.environ.get("SIGHTLINE_TEST_SIZE") == "soak" else 2_000_000
    process = Path("/proc", sys.argv[3])

    def megabytes(what):
        return int(re.search(rf"{what}:\s+(\d+)", (process / "status").read_text())[1]) / 1000

    def chart(rows):
        return f"SELECT rows, points, alt_text, image FROM line_chart((SELECT i, sin(i::float8) + (i = 77777)::integer * 9 AS y FROM generate_series(1, {rows}) i ORDER BY y))"

    plan = [line for (line,) in db.execute(f"EXPLAIN {chart(rows)}")]
    assert re.search(r"ChartExec: mark=line.*M4.*\n +AggregateExec.*m4\(", "\n".join(plan)) and not any("SortExec" in line for line in plan), plan
    db.execute(chart(100))
    (process / "clear_refs").write_text("5")
    before = megabytes("VmRSS")
    read, points, alt_text, _ = db.execute(chart(rows)).fetchone()
    print(f"{rows} rows: {points} points, {megabytes('VmHWM') - before:.0f} MB more")
    assert read == rows and points <= 6404 and "(77.8k)" in alt_text and megabytes("VmHWM") - before < 64


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    globals()[sys.argv[1]]()
