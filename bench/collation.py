"""Sorts Chinese names by pinyin, beside PostgreSQL 15 with ICU."""

import random
import statistics
import subprocess
import time
from contextlib import closing
from typing import Any

from common import ROUNDS, SCALE, copy_in, load
from engines import Sightline, verdict
from postgres import BIN, Postgres

ROWS = int(5_000_000 * SCALE)
PIECE_ROWS = 20_000
# With OFFSET, Sightline would sort only some of the rows.
QUERY = "COPY (SELECT name FROM people ORDER BY name) TO STDOUT"
# Only characters on whose order the two versions of Unicode's data agree.
SURNAMES = "王李张刘陈杨黄赵吴周徐孙马朱胡郭何林高罗郑梁谢宋唐许韩冯邓曹彭田董袁潘于蒋蔡余杜叶程苏魏吕丁姚卢姜崔钟谭陆"
GIVEN = (
    "伟芳娜敏静丽强磊军洋勇艳杰娟涛明超秀霞平刚桂英华玉萍红玲芬燕彬鹏辉建国文斌宇浩凯俊帆旭宁龙欣怡婷雪琳晨阳博涵轩"
    "子思雨佳嘉志永海春晓小德成荣新庆东光天安康瑞祥福兴云飞峰松柏梅兰竹菊月星清泽润航远翔诚信义仁智慧美凤珍珠琴诗梦瑶"
)


def build_pieces() -> list[bytes]:
    draw = random.Random(1)
    names = [
        draw.choice(SURNAMES) + "".join(draw.choices(GIVEN, k=draw.choice((1, 2, 2, 2)))) + "\n" for _ in range(ROWS)
    ]
    return ["".join(names[start : start + PIECE_ROWS]).encode() for start in range(0, ROWS, PIECE_ROWS)]


def measure_sort(connection: Any) -> tuple[float, bytes]:
    """Returns the seconds until the client has all names in order, and those."""
    info = connection.info
    url = f"postgresql://{info.user}@{info.host}:{info.port}/{info.dbname}"
    # Python would spend more time on the rows than either server.
    command = [str(BIN / "psql"), "-X", "-d", url, "-c", QUERY]
    start = time.perf_counter()
    names = subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout
    return time.perf_counter() - start, names


def compare_servers(ours: Any, theirs: Any) -> None:
    pieces = build_pieces()
    for connection in (ours, theirs):
        connection.execute('CREATE TABLE people (name text COLLATE "zh-x-icu")')
        copy_in(connection, "COPY people FROM STDIN", pieces)
        connection.execute("VACUUM ANALYZE people")
        measure_sort(connection)
    ratios = []
    for _ in range(ROUNDS):
        (seconds, rows), (peer_seconds, peer_rows) = (measure_sort(c) for c in (ours, theirs))
        if rows != peer_rows:
            raise SystemExit("bench: the orders differ")
        print(f"{seconds:.3f} s to {peer_seconds:.3f} s; {load()}", flush=True)
        ratios.append(seconds / peer_seconds)
    verdict(f"sort of {ROWS} names by pinyin, time to PostgreSQL", statistics.median(ratios), 0.5)


def main() -> None:
    ours = Sightline()
    try:
        with Postgres(work_mem="1GB") as postgres, closing(ours.server.connect()) as connection:
            compare_servers(connection, postgres.connect())
    finally:
        ours.stop()


if __name__ == "__main__":
    main()
