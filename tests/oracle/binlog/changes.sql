-- The changes that record.py runs on MariaDB and MySQL, in UTC and without strict mode.
--
-- It selects all rows after each paragraph, so a paragraph may change a row only once. `/*M! … */` is for MariaDB only,
-- and `/*!80000 … */` for MySQL only.

CREATE TABLE integers (id int PRIMARY KEY, i8 tinyint, u8 tinyint unsigned, i16 smallint, u16 smallint unsigned,
    i24 mediumint, u24 mediumint unsigned, i32 int, u32 int unsigned, i64 bigint, u64 bigint unsigned, y year,
    b1 bit(1), b8 bit(8), b9 bit(9), b64 bit(64), filled int(5) zerofill);
INSERT INTO integers VALUES
    (1, -128, 0, -32768, 0, -8388608, 0, -2147483648, 0, -9223372036854775808, 0, 1901, 0, 0, 0, 0, 0),
    (2, 127, 255, 32767, 65535, 8388607, 16777215, 2147483647, 4294967295, 9223372036854775807,
        18446744073709551615, 2155, 1, 255, 511, 18446744073709551615, 4294967295),
    (3, -1, 128, -1, 32768, -1, 8388608, -1, 2147483648, -1, 9223372036854775808, 0, 1, 128, 256,
        0x0102030405060708, 42),
    (4, NULL, 1, NULL, 2, NULL, 3, NULL, NULL, 4, NULL, 2000, NULL, 5, NULL, 6, NULL);
INSERT INTO integers (id) VALUES (5)

CREATE TABLE fractions (id int PRIMARY KEY, f float, d double, d1_0 decimal(1,0), d4_4 decimal(4,4),
    d9_0 decimal(9,0), d10_2 decimal(10,2), d18_9 decimal(18,9), d12_5 decimal(12,5), d9_3 decimal(9,3) unsigned,
    d65_0 decimal(65,0), d65_30 decimal(65,30));
INSERT INTO fractions VALUES
    (1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0),
    (2, 3.4028234e38, 1.7976931348623157e308, 9, 0.9999, 999999999, 99999999.99, 999999999.999999999, 9999999.99999,
        999999.999, repeat('9', 65), concat(repeat('9', 35), '.', repeat('9', 30))),
    (3, -1.17549435e-38, -5e-324, -9, -0.9999, -999999999, -99999999.99, -999999999.999999999, -9999999.99999,
        0.001, concat('-', repeat('9', 65)), concat('-', repeat('9', 35), '.', repeat('9', 30))),
    (4, 1.2345678, 0.30000000000000004e0, -1, -0.0001, 1, -0.01, -0.000000001, 10.5, 100000,
        1000000000000000000000000001, -1000000000000000002.000000000340000000000000000001),
    (5, -0.1, NULL, -0.4, 0.005, NULL, -0.001, 1, NULL, NULL, -1000000000, 0.000000000000000000000000000001)

CREATE TABLE times (id int PRIMARY KEY, t0 time, t1 time(1), t2 time(2), t3 time(3), t4 time(4), t5 time(5),
    t6 time(6));
INSERT INTO times SELECT id, t, t, t, t, t, t, t FROM (
    SELECT 1 AS id, '00:00:00' AS t UNION SELECT 2, '838:59:59' UNION SELECT 3, '-838:59:59'
    UNION SELECT 4, '12:34:56.123412' UNION SELECT 5, '-12:34:56.123412' UNION SELECT 6, '-00:00:00.000001'
    UNION SELECT 7, '-00:00:00.1' UNION SELECT 8, '-00:00:01' UNION SELECT 9, '-23:59:59.999999'
    UNION SELECT 10, NULL) AS source

CREATE TABLE dates (id int PRIMARY KEY, day date, d0 datetime, d1 datetime(1), d2 datetime(2), d3 datetime(3),
    d4 datetime(4), d5 datetime(5), d6 datetime(6));
INSERT INTO dates SELECT id, left(d, 10), d, d, d, d, d, d, d FROM (
    SELECT 1 AS id, '0000-00-00 00:00:00' AS d UNION SELECT 2, '2024-00-00 01:02:03' UNION SELECT 3, '0001-01-01'
    UNION SELECT 4, '9999-12-31 23:59:59' UNION SELECT 5, '2024-02-29 12:34:56.123412'
    UNION SELECT 6, '1969-12-31 23:59:59.999999' UNION SELECT 7, '1000-01-31 00:00:00.000001'
    UNION SELECT 8, NULL) AS source

CREATE TABLE instants (id int PRIMARY KEY, s0 timestamp NULL, s1 timestamp(1) NULL, s2 timestamp(2) NULL,
    s3 timestamp(3) NULL, s4 timestamp(4) NULL, s5 timestamp(5) NULL, s6 timestamp(6) NULL);
INSERT INTO instants SELECT id, s, s, s, s, s, s, s FROM (
    SELECT 1 AS id, '0000-00-00 00:00:00' AS s UNION SELECT 2, '1970-01-01 00:00:01'
    UNION SELECT 3, '2038-01-19 03:14:07' UNION SELECT 4, '2024-02-29 12:34:56.123412'
    UNION SELECT 5, '1999-12-31 23:59:59.999999' UNION SELECT 6, '1970-01-01 00:00:00.4'
    UNION SELECT 7, NULL) AS source

-- A length takes a second byte if the column can have more than 255 bytes.
CREATE TABLE texts (id int PRIMARY KEY, c63 char(63), c64 char(64), c255 char(255), v63 varchar(63), v64 varchar(64),
    tiny tinytext, plain text, medium mediumtext, large longtext);
INSERT INTO texts VALUES
    (1, '', '', '', '', '', '', '', '', ''),
    (2, ' a ', '上海 ', repeat('海', 100), 'tab\t \\ '' " ', repeat('😀', 64), 'a\0b', repeat('x', 256), 'line\n', 'NULL')

CREATE TABLE encodings (id int PRIMARY KEY, a char(9) CHARSET ascii, u3 char(9) CHARSET utf8mb3,
    l1 char(9) CHARSET latin1, l2 char(9) CHARSET latin2, w0 char(9) CHARSET cp1250, w1 char(9) CHARSET cp1251,
    ko char(9) CHARSET koi8r, gb char(9) CHARSET gbk, kr char(9) CHARSET euckr, jp char(9) CHARSET cp932,
    uc char(9) CHARSET ucs2, u16 varchar(9) CHARSET utf16 /*!80000 , gb4 char(9) CHARSET gb18030 */);
INSERT INTO encodings VALUES
    (1, 'a~', '中文 ', 'é€ÿ', 'řŁ', 'š€', 'Жя', 'Жё', '简体繁體·—', '한국똠', '日本ｶ①～\\', '中Ġ ', '中😀 '
        /*!80000 , '中€😀' */)

-- The editions of GB 18030 disagree on these codes, apart from the first three.
/*!80000 INSERT INTO encodings (id, gb4) VALUES (2, x'6184318236a1a1a3a0a6d9a6dfa6eca6eda6f3'),
    (3, x'fe59fe61fe66fe67fe6dfe7efe90fea0') */

CREATE TABLE bytes (id int PRIMARY KEY, fixed binary(4), v255 varbinary(255), v256 varbinary(256), tiny tinyblob,
    plain blob, medium mediumblob, large longblob, place point, shape geometry
    /*M! , u uuid */ /*!80000 , v vector(2) */);
INSERT INTO bytes VALUES
    (1, '', '', '', '', '', '', '', NULL, NULL /*M! , '00000000-0000-0000-0000-000000000000' */ /*!80000 , NULL */),
    (2, x'ff01', x'0000', repeat(x'fe', 256), x'005c27', x'80', x'2020', x'00ff00', point(1.5, -2),
        ST_GeomFromText('LINESTRING(0 0, 1 1)')
        /*M! , '123e4567-e89b-12d3-a456-426655440000' */ /*!80000 , string_to_vector('[1.5, -2]') */),
    (3, x'00200020', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL
        /*M! , '01890a5d-ac96-774b-bcce-b302099a8057' */ /*!80000 , NULL */)

-- record.py expands {N labels} to 'm1', 'm2' and so on.
CREATE TABLE labels (id int PRIMARY KEY, e enum('a', 'it''s', '上海', 'b\\c', 'x,y', '7'),
    western enum('é', 'ü') CHARSET latin1, e300 enum({300 labels}), s set('a', 'b', '中'), s9 set({9 labels}),
    s64 set({64 labels}));
INSERT INTO labels VALUES
    (1, 'a', 'é', 'm1', '', '', ''),
    (2, 'it''s', 'ü', 'm300', '中,a', 'm9', 'm64,m1'),
    (3, '上海', NULL, 'm256', 'a,b,中', 511, 'm33'),
    (4, 'invalid', 'invalid', 'invalid', NULL, NULL, NULL),
    (5, 'b\\c', NULL, NULL, NULL, NULL, NULL),
    (6, 'x,y', NULL, NULL, NULL, NULL, NULL),
    (7, '7', NULL, NULL, NULL, NULL, NULL)

-- MariaDB stores JSON as text.
CREATE TABLE documents (id int PRIMARY KEY, j json);
INSERT INTO documents VALUES
    (1, NULL), (2, 'null'), (3, 'true'), (4, '-1'), (5, '"上海 😀 \\" \\\\ \\n \\u0001"'), (6, '{}'), (7, '[]'),
    (8, '[false, null, 32767, -32768, 65535, 2147483647, -2147483648, 4294967295, -9223372036854775808]'),
    (9, '{"bb": {"c": [18446744073709551615, {}]}, "z": 1.5, "": "", "中": [[]]}'),
    (10, '[0.0, -0.0, 100.0, 0.1, 1e-7, 1e-15, 1e-16, 1.2345678901234567e-15, 1e100, -1.7976931348623157e308]'),
    (11, '[1e14, 999999999999999.0, 1e15, -1.5e15, 1234567890123456.0, 1234567890123456.5, 1e16]'),
    (12, json_array(repeat('x', 127), repeat('y', 128)))

/*!80000 INSERT INTO documents VALUES
    (20, json_array(1.50, -0.001, 12345678901234567890.123456789, CAST(65535 AS UNSIGNED), CAST(70000 AS UNSIGNED))),
    (21, json_array(DATE '2024-01-02', TIME '-838:59:59', TIME '-00:00:00.5', TIMESTAMP '2024-01-02 03:04:05',
        TIMESTAMP '9999-12-31 23:59:59.999999')),
    (22, json_array(x'cafe', CAST(repeat('a', 56) AS BINARY), CAST(repeat('a', 58) AS BINARY))),
    (23, json_array(CAST(repeat('a', 57) AS BINARY), CAST('' AS BINARY))),
    (24, (SELECT json_array(s6) FROM instants WHERE id = 4)) */

-- Above 64 kB, a container has offsets of four bytes, and holds 32-bit integers in their place.
/*!80000 INSERT INTO documents VALUES (30, json_object('n', -70000, 'list',
    json_array(repeat('x', 65536), 70000, CAST(4294967295 AS UNSIGNED), -1, true, json_object('a', 1)))) */

-- The old rows have to be skipped correctly, whatever their types.
UPDATE integers SET i8 = 7, u64 = NULL, filled = 1 WHERE id > 1;
UPDATE fractions SET d10_2 = -d10_2 WHERE id IN (2, 3);
UPDATE times SET t2 = '-01:02:03.04' WHERE id IN (5, 10);
UPDATE dates SET day = '2000-01-01' WHERE id = 1;
UPDATE texts SET v63 = '北京';
UPDATE documents SET j = json_replace(j, '$.z', 2) WHERE id = 9

DELETE FROM integers WHERE id > 2;
DELETE FROM instants;
DELETE FROM bytes;
DELETE FROM labels WHERE id < 4;
DELETE FROM documents WHERE id IN (1, 9)

CREATE TABLE pairs (note text, name varchar(9), n bigint unsigned, PRIMARY KEY (n, name));
INSERT INTO pairs VALUES ('first', '甲', 18446744073709551615), (NULL, '乙', 1), ('third', '丙', 1)

BEGIN;
UPDATE pairs SET n = 2 WHERE n = 1;
DELETE FROM pairs WHERE name = '甲';
INSERT INTO integers (id) VALUES (6);
COMMIT

REPLACE INTO pairs VALUES ('replaced', '乙', 2), ('new', '丁', 3)

TRUNCATE pairs

SET sql_mode = NO_BACKSLASH_ESCAPES;
ALTER TABLE pairs COMMENT 'C:\', ADD INDEX (name)
