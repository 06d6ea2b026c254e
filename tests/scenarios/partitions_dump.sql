-- Written by pg_dump of PostgreSQL 15, without its comments and blank lines.
SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
SET default_tablespace = '';
CREATE TABLE public.orders (
    id bigint NOT NULL,
    at timestamp with time zone NOT NULL,
    region text NOT NULL,
    total numeric(10,2),
    CONSTRAINT orders_total_check CHECK ((total >= (0)::numeric))
)
PARTITION BY RANGE (at);
ALTER TABLE public.orders OWNER TO sightline;
CREATE SEQUENCE public.orders_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER TABLE public.orders_id_seq OWNER TO sightline;
ALTER SEQUENCE public.orders_id_seq OWNED BY public.orders.id;
SET default_table_access_method = heap;
CREATE TABLE public.orders_2025 (
    id bigint DEFAULT nextval('public.orders_id_seq'::regclass) NOT NULL,
    at timestamp with time zone NOT NULL,
    region text NOT NULL,
    total numeric(10,2),
    CONSTRAINT orders_total_check CHECK ((total >= (0)::numeric))
);
ALTER TABLE public.orders_2025 OWNER TO sightline;
CREATE TABLE public.orders_2026 (
    id bigint DEFAULT nextval('public.orders_id_seq'::regclass) NOT NULL,
    at timestamp with time zone NOT NULL,
    region text NOT NULL,
    total numeric(10,2),
    CONSTRAINT orders_total_check CHECK ((total >= (0)::numeric))
)
PARTITION BY LIST (region);
ALTER TABLE public.orders_2026 OWNER TO sightline;
CREATE TABLE public.orders_2026_eu (
    id bigint DEFAULT nextval('public.orders_id_seq'::regclass) NOT NULL,
    at timestamp with time zone NOT NULL,
    region text NOT NULL,
    total numeric(10,2),
    CONSTRAINT orders_total_check CHECK ((total >= (0)::numeric))
);
ALTER TABLE public.orders_2026_eu OWNER TO sightline;
CREATE TABLE public.orders_2026_rest (
    id bigint DEFAULT nextval('public.orders_id_seq'::regclass) NOT NULL,
    at timestamp with time zone NOT NULL,
    region text NOT NULL,
    total numeric(10,2),
    CONSTRAINT orders_total_check CHECK ((total >= (0)::numeric))
);
ALTER TABLE public.orders_2026_rest OWNER TO sightline;
CREATE TABLE public.users (
    id integer NOT NULL,
    name text
)
PARTITION BY HASH (id);
ALTER TABLE public.users OWNER TO sightline;
CREATE TABLE public.users_0 (
    id integer NOT NULL,
    name text
);
ALTER TABLE public.users_0 OWNER TO sightline;
CREATE TABLE public.users_1 (
    id integer NOT NULL,
    name text
);
ALTER TABLE public.users_1 OWNER TO sightline;
ALTER TABLE ONLY public.orders ATTACH PARTITION public.orders_2025 FOR VALUES FROM (MINVALUE) TO ('2026-01-01 00:00:00+00');
ALTER TABLE ONLY public.orders ATTACH PARTITION public.orders_2026 FOR VALUES FROM ('2026-01-01 00:00:00+00') TO ('2027-01-01 00:00:00+00');
ALTER TABLE ONLY public.orders_2026 ATTACH PARTITION public.orders_2026_eu FOR VALUES IN ('de', 'fr');
ALTER TABLE ONLY public.orders_2026 ATTACH PARTITION public.orders_2026_rest DEFAULT;
ALTER TABLE ONLY public.users ATTACH PARTITION public.users_0 FOR VALUES WITH (modulus 2, remainder 0);
ALTER TABLE ONLY public.users ATTACH PARTITION public.users_1 FOR VALUES WITH (modulus 2, remainder 1);
ALTER TABLE ONLY public.orders ALTER COLUMN id SET DEFAULT nextval('public.orders_id_seq'::regclass);
COPY public.orders_2025 (id, at, region, total) FROM stdin;
1	2025-03-01 00:00:00+00	de	1.00
\.
COPY public.orders_2026_eu (id, at, region, total) FROM stdin;
2	2026-03-01 00:00:00+00	fr	2.00
\.
COPY public.orders_2026_rest (id, at, region, total) FROM stdin;
3	2026-04-01 00:00:00+00	us	3.00
\.
COPY public.users_0 (id, name) FROM stdin;
1	a
2	b
\.
COPY public.users_1 (id, name) FROM stdin;
3	c
4	d
\.
SELECT pg_catalog.setval('public.orders_id_seq', 3, true);
ALTER TABLE ONLY public.orders
    ADD CONSTRAINT orders_pkey PRIMARY KEY (id, at, region);
ALTER TABLE ONLY public.orders_2025
    ADD CONSTRAINT orders_2025_pkey PRIMARY KEY (id, at, region);
ALTER TABLE ONLY public.orders_2026
    ADD CONSTRAINT orders_2026_pkey PRIMARY KEY (id, at, region);
ALTER TABLE ONLY public.orders_2026_eu
    ADD CONSTRAINT orders_2026_eu_pkey PRIMARY KEY (id, at, region);
ALTER TABLE ONLY public.orders_2026_rest
    ADD CONSTRAINT orders_2026_rest_pkey PRIMARY KEY (id, at, region);
ALTER TABLE ONLY public.users
    ADD CONSTRAINT users_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.users_0
    ADD CONSTRAINT users_0_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.users_1
    ADD CONSTRAINT users_1_pkey PRIMARY KEY (id);
CREATE INDEX orders_region ON ONLY public.orders USING btree (region);
CREATE INDEX orders_2025_region_idx ON public.orders_2025 USING btree (region);
CREATE INDEX orders_2026_region_idx ON ONLY public.orders_2026 USING btree (region);
CREATE INDEX orders_2026_eu_region_idx ON public.orders_2026_eu USING btree (region);
CREATE INDEX orders_2026_rest_region_idx ON public.orders_2026_rest USING btree (region);
ALTER INDEX public.orders_pkey ATTACH PARTITION public.orders_2025_pkey;
ALTER INDEX public.orders_region ATTACH PARTITION public.orders_2025_region_idx;
ALTER INDEX public.orders_2026_pkey ATTACH PARTITION public.orders_2026_eu_pkey;
ALTER INDEX public.orders_2026_region_idx ATTACH PARTITION public.orders_2026_eu_region_idx;
ALTER INDEX public.orders_pkey ATTACH PARTITION public.orders_2026_pkey;
ALTER INDEX public.orders_region ATTACH PARTITION public.orders_2026_region_idx;
ALTER INDEX public.orders_2026_pkey ATTACH PARTITION public.orders_2026_rest_pkey;
ALTER INDEX public.orders_2026_region_idx ATTACH PARTITION public.orders_2026_rest_region_idx;
ALTER INDEX public.users_pkey ATTACH PARTITION public.users_0_pkey;
ALTER INDEX public.users_pkey ATTACH PARTITION public.users_1_pkey;
