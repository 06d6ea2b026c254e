-- pgbench 15.18: initialisation, the built-in scripts by each protocol
--- simple {"startup": {"application_name": "pgbench"}}
drop table if exists pgbench_accounts, pgbench_branches, pgbench_history, pgbench_tellers
--- simple
create table pgbench_history(tid int,bid int,aid    int,delta int,mtime timestamp,filler char(22))
--- simple
create table pgbench_tellers(tid int not null,bid int,tbalance int,filler char(84)) with (fillfactor=100)
--- simple
create table pgbench_accounts(aid    int not null,bid int,abalance int,filler char(84)) with (fillfactor=100)
--- simple
create table pgbench_branches(bid int not null,bbalance int,filler char(88)) with (fillfactor=100)
--- simple
begin
--- simple in a block
truncate table pgbench_accounts, pgbench_branches, pgbench_history, pgbench_tellers
--- simple in a block
insert into pgbench_branches(bid,bbalance) values(1,0)
--- simple in a block
insert into pgbench_tellers(tid,bid,tbalance) values (1,1,0)
--- simple in a block
insert into pgbench_tellers(tid,bid,tbalance) values (2,1,0)
--- simple in a block
insert into pgbench_tellers(tid,bid,tbalance) values (3,1,0)
--- simple in a block
insert into pgbench_tellers(tid,bid,tbalance) values (4,1,0)
--- simple in a block
insert into pgbench_tellers(tid,bid,tbalance) values (5,1,0)
--- simple in a block
insert into pgbench_tellers(tid,bid,tbalance) values (6,1,0)
--- simple in a block
insert into pgbench_tellers(tid,bid,tbalance) values (7,1,0)
--- simple in a block
insert into pgbench_tellers(tid,bid,tbalance) values (8,1,0)
--- simple in a block
insert into pgbench_tellers(tid,bid,tbalance) values (9,1,0)
--- simple in a block
insert into pgbench_tellers(tid,bid,tbalance) values (10,1,0)
--- simple in a block {"copied": "1\t1\t0\t\n2\t1\t0\t\n3\t1\t0\t\n4\t1\t0\t\n5\t1\t0\t\n6\t1\t0\t\n7\t1\t0\t\n8\t1\t0\t\n9\t1\t0\t\n10\t1\t0\t\n11\t1\t0\t\n12\t1\t0\t\n13\t1\t0\t\n14\t1\t0\t\n15\t1\t0\t\n16\t1\t0\t\n17\t1\t0\t\n18\t1\t0\t\n19\t1\t0\t\n20\t1\t0\t\n21\t1\t0\t\n22\t1\t0\t\n23\t1\t0\t\n24\t1\t0\t\n25\t1\t0\t\n26\t1\t0\t\n27\t1\t0\t\n28\t1\t0\t\n29\t1\t0\t\n30\t1\t0\t\n31\t1\t0\t\n32\t1\t0\t\n33\t1\t0\t\n34\t1\t0\t\n35\t1\t0\t\n36\t1\t0\t\n37\t1\t0\t\n38\t1\t0\t\n39\t1\t0\t\n40\t1\t0\t\n41\t1\t0\t\n42\t1\t0\t\n43\t1\t0\t\n44\t1\t0\t\n45\t1\t0\t\n46\t1\t0\t\n47\t1\t0\t\n48\t1\t0\t\n49\t1\t0\t\n50\t1\t0\t\n51\t1\t0\t\n52\t1\t0\t\n53\t1\t0\t\n54\t1\t0\t\n55\t1\t0\t\n56\t1\t0\t\n57\t1\t0\t\n58\t1\t0\t\n59\t1\t0\t\n60\t1\t0\t\n61\t1\t0\t\n62\t1\t0\t\n63\t1\t0\t\n64\t1\t0\t\n65\t1\t0\t\n66\t1\t0\t\n67\t1\t0\t\n68\t1\t0\t\n69\t1\t0\t\n70\t1\t0\t\n71\t1\t0\t\n72\t1\t0\t\n73\t1\t0\t\n74\t1\t0\t\n75\t1\t0\t\n76\t1\t0\t\n77\t1\t0\t\n78\t1\t0\t\n79\t1\t0\t\n80\t1\t0\t\n81\t1\t0\t\n82\t1\t0\t\n83\t1\t0\t\n84\t1\t0\t\n85\t1\t0\t\n86\t1\t0\t\n87\t1\t0\t\n88\t1\t0\t\n89\t1\t0\t\n90\t1\t0\t\n91\t1\t0\t\n92\t1\t0\t\n93\t1\t0\t\n94\t1\t0\t\n95\t1\t0\t\n96\t1\t0\t\n97\t1\t0\t\n98\t1\t0\t\n99\t1\t0\t\n100\t1\t0\t\n101\t1\t0\t\n102\t1\t0\t\n103\t1\t0\t\n104\t1\t0\t\n105\t1\t0\t\n106\t1\t0\t\n107\t1\t0\t\n108\t1\t0\t\n109\t1\t0\t\n110\t1\t0\t\n111\t1\t0\t\n112\t1\t0\t\n113\t1\t0\t\n114\t1\t0\t\n115\t1\t0\t\n116\t1\t0\t\n117\t1\t0\t\n118\t1\t0\t\n119\t1\t0\t\n120\t1\t0\t\n121\t1\t0\t\n122\t1\t0\t\n123\t1\t0\t\n124\t1\t0\t\n125\t1\t0\t\n126\t1\t0\t\n127\t1\t0\t\n128\t1\t0\t\n129\t1\t0\t\n130\t1\t0\t\n131\t1\t0\t\n132\t1\t0\t\n133\t1\t0\t\n134\t1\t0\t\n135\t1\t0\t\n136\t1\t0\t\n137\t1\t0\t\n138\t1\t0\t\n139\t1\t0\t\n140\t1\t0\t\n141\t1\t0\t\n142\t1\t0\t\n143\t1\t0\t\n144\t1\t0\t\n145\t1\t0\t\n146\t1\t0\t\n147\t1\t0\t\n148\t1\t0\t\n149\t1\t0\t\n150\t1\t0\t\n151\t1\t0\t\n152\t1\t0\t\n153\t1\t0\t\n154\t1\t0\t\n155\t1\t0\t\n156\t1\t0\t\n157\t1\t0\t\n158\t1\t0\t\n159\t1\t0\t\n160\t1\t0\t\n161\t1\t0\t\n162\t1\t0\t\n163\t1\t0\t\n164\t1\t0\t\n165\t1\t0\t\n166\t1\t0\t\n167\t1\t0\t\n168\t1\t0\t\n169\t1\t0\t\n170\t1\t0\t\n171\t1\t0\t\n172\t1\t0\t\n173\t1\t0\t\n174\t1\t0\t\n175\t1\t0\t\n176\t1\t0\t\n177\t1\t0\t\n178\t1\t0\t\n179\t1\t0\t\n180\t1\t0\t\n181\t1\t0\t\n182\t1\t0\t\n183\t1\t0\t\n184\t1\t0\t\n185\t1\t0\t\n186\t1\t0\t\n187\t1\t0\t\n188\t1\t0\t\n189\t1\t0\t\n190\t1\t0\t\n191\t1\t0\t\n192\t1\t0\t\n193\t1\t0\t\n194\t1\t0\t\n195\t1\t0\t\n196\t1\t0\t\n197\t1\t0\t\n198\t1\t0\t\n199\t1\t0\t\n200\t1\t0\t\n201\t1\t0\t\n202\t1\t0\t\n203\t1\t0\t\n204\t1\t0\t\n205\t1\t0\t\n206\t1\t0\t\n207\t1\t0\t\n208\t1\t0\t\n209\t1\t0\t\n210\t1\t0\t\n211\t1\t0\t\n212\t1\t0\t\n213\t1\t0\t\n214\t1\t0\t\n215\t1\t0\t\n216\t1\t0\t\n217\t1\t0\t\n218\t1\t0\t\n219\t1\t0\t\n220\t1\t0\t\n221\t1\t0\t\n222\t1\t0\t\n223\t1\t0\t\n224\t1\t0\t\n225\t1\t0\t\n226\t1\t0\t\n227\t1\t0\t\n228\t1\t0\t\n229\t1\t0\t\n230\t1\t0\t\n231\t1\t0\t\n232\t1\t0\t\n233\t1\t0\t\n234\t1\t0\t\n235\t1\t0\t\n236\t1\t0\t\n237\t1\t0\t\n238\t1\t0\t\n239\t1\t0\t\n240\t1\t0\t\n241\t1\t0\t\n242\t1\t0\t\n243\t1\t0\t\n244\t1\t0\t\n245\t1\t0\t\n246\t1\t0\t\n247\t1\t0\t\n248\t1\t0\t\n249\t1\t0\t\n250\t1\t0\t\n251\t1\t0\t\n252\t1\t0\t\n253\t1\t0\t\n254\t1\t0\t\n255\t1\t0\t\n256\t1\t0\t\n257\t1\t0\t\n258\t1\t0\t\n259\t1\t0\t\n260\t1\t0\t\n261\t1\t0\t\n262\t1\t0\t\n263\t1\t0\t\n264\t1\t0\t\n265\t1\t0\t\n266\t1\t0\t\n267\t1\t0\t\n268\t1\t0\t\n269\t1\t0\t\n270\t1\t0\t\n271\t1\t0\t\n272\t1\t0\t\n273\t1\t0\t\n274\t1\t0\t\n275\t1\t0\t\n276\t1\t0\t\n277\t1\t0\t\n278\t1\t0\t\n279\t1\t0\t\n280\t1\t0\t\n281\t1\t0\t\n282\t1\t0\t\n283\t1\t0\t\n284\t1\t0\t\n285\t1\t0\t\n286\t1\t0\t\n287\t1\t0\t\n288\t1\t0\t\n289\t1\t0\t\n290\t1\t0\t\n291\t1\t0\t\n292\t1\t0\t\n293\t1\t0\t\n294\t1\t0\t\n295\t1\t0\t\n296\t1\t0\t\n297\t1\t0\t\n298\t1\t0\t\n299\t1\t0\t\n300\t1\t0\t\n301\t1\t0\t\n302\t1\t0\t\n303\t1\t0\t\n304\t1\t0\t\n305\t1\t0\t\n306\t1\t0\t\n307\t1\t0\t\n308\t1\t0\t\n309\t1\t0\t\n310\t1\t0\t\n311\t1\t0\t\n312\t1\t0\t\n313\t1\t0\t\n314\t1\t0\t\n315\t1\t0\t\n316\t1\t0\t\n317\t1\t0\t\n318\t1\t0\t\n319\t1\t0\t\n320\t1\t0\t\n321\t1\t0\t\n322\t1\t0\t\n323\t1\t0\t\n324\t1\t0\t\n325\t1\t0\t\n326\t1\t0\t\n327\t1\t0\t\n328\t1\t0\t\n329\t1\t0\t\n330\t1\t0\t\n331\t1\t0\t\n332\t1\t0\t\n333\t1\t0\t\n334\t1\t0\t\n335\t1\t0\t\n336\t1\t0\t\n337\t1\t0\t\n338\t1\t0\t\n339\t1\t0\t\n340\t1\t0\t\n341\t1\t0\t\n342\t1\t0\t\n343\t1\t0\t\n344\t1\t0\t\n345\t1\t0\t\n346\t1\t0\t\n347\t1\t0\t\n348\t1\t0\t\n349\t1\t0\t\n350\t1\t0\t\n351\t1\t0\t\n352\t1\t0\t\n353\t1\t0\t\n354\t1\t0\t\n355\t1\t0\t\n356\t1\t0\t\n357\t1\t0\t\n358\t1\t0\t\n359\t1\t0\t\n360\t1\t0\t\n361\t1\t0\t\n362\t1\t0\t\n363\t1\t0\t\n364\t1\t0\t\n365\t1\t0\t\n366\t1\t0\t\n367\t1\t0\t\n368\t1\t0\t\n369\t1\t0\t\n370\t1\t0\t\n371\t1\t0\t\n372\t1\t0\t\n373\t1\t0\t\n374\t1\t0\t\n375\t1\t0\t\n376\t1\t0\t\n377\t1\t0\t\n378\t1\t0\t\n379\t1\t0\t\n380\t1\t0\t\n381\t1\t0\t\n382\t1\t0\t\n383\t1\t0\t\n384\t1\t0\t\n385\t1\t0\t\n386\t1\t0\t\n387\t1\t0\t\n388\t1\t0\t\n389\t1\t0\t\n390\t1\t0\t\n391\t1\t0\t\n392\t1\t0\t\n393\t1\t0\t\n394\t1\t0\t\n395\t1\t0\t\n396\t1\t0\t\n397\t1\t0\t\n398\t1\t0\t\n399\t1\t0\t\n400\t1\t0\t\n401\t1\t0\t\n402\t1\t0\t\n403\t1\t0\t\n404\t1\t0\t\n405\t1\t0\t\n406\t1\t0\t\n407\t1\t0\t\n408\t1\t0\t\n409\t1\t0\t\n410\t1\t0\t\n411\t1\t0\t\n412\t1\t0\t\n413\t1\t0\t\n414\t1\t0\t\n415\t1\t0\t\n416\t1\t0\t\n417\t1\t0\t\n418\t1\t0\t\n419\t1\t0\t\n420\t1\t0\t\n421\t1\t0\t\n422\t1\t0\t\n423\t1\t0\t\n424\t1\t0\t\n425\t1\t0\t\n426\t1\t0\t\n427\t1\t0\t\n428\t1\t0\t\n429\t1\t0\t\n430\t1\t0\t\n431\t1\t0\t\n432\t1\t0\t\n433\t1\t0\t\n434\t1\t0\t\n435\t1\t0\t\n436\t1\t0\t\n437\t1\t0\t\n438\t1\t0\t\n439\t1\t0\t\n440\t1\t0\t\n441\t1\t0\t\n442\t1\t0\t\n443\t1\t0\t\n444\t1\t0\t\n445\t1\t0\t\n446\t1\t0\t\n447\t1\t0\t\n448\t1\t0\t\n449\t1\t0\t\n450\t1\t0\t\n451\t1\t0\t\n452\t1\t0\t\n453\t1\t0\t\n454\t1\t0\t\n455\t1\t0\t\n456\t1\t0\t\n457\t1\t0\t\n"}
copy pgbench_accounts from stdin with (freeze on)
--- simple in a block
commit
--- simple
vacuum analyze pgbench_branches
--- simple
vacuum analyze pgbench_tellers
--- simple
vacuum analyze pgbench_accounts
--- simple
vacuum analyze pgbench_history
--- simple
alter table pgbench_branches add primary key (bid)
--- simple
alter table pgbench_tellers add primary key (tid)
--- simple
alter table pgbench_accounts add primary key (aid)
--- simple {"startup": {"application_name": "pgbench"}}
drop table if exists pgbench_accounts, pgbench_branches, pgbench_history, pgbench_tellers
--- simple
create table pgbench_history(tid int,bid int,aid    int,delta int,mtime timestamp,filler char(22))
--- simple
create table pgbench_tellers(tid int not null,bid int,tbalance int,filler char(84)) with (fillfactor=100)
--- simple
create table pgbench_accounts(aid    int not null,bid int,abalance int,filler char(84)) with (fillfactor=100)
--- simple
create table pgbench_branches(bid int not null,bbalance int,filler char(88)) with (fillfactor=100)
--- simple
begin
--- simple in a block
truncate table pgbench_accounts, pgbench_branches, pgbench_history, pgbench_tellers
--- simple in a block
insert into pgbench_branches(bid,bbalance) select bid, 0 from generate_series(1, 1) as bid
--- simple in a block
insert into pgbench_tellers(tid,bid,tbalance) select tid, (tid - 1) / 10 + 1, 0 from generate_series(1, 10) as tid
--- simple in a block
insert into pgbench_accounts(aid,bid,abalance,filler) select aid, (aid - 1) / 100000 + 1, 0, '' from generate_series(1, 100000) as aid
--- simple in a block
commit
--- simple
vacuum analyze pgbench_branches
--- simple
vacuum analyze pgbench_tellers
--- simple
vacuum analyze pgbench_accounts
--- simple
vacuum analyze pgbench_history
--- simple
alter table pgbench_branches add primary key (bid)
--- simple
alter table pgbench_tellers add primary key (tid)
--- simple
alter table pgbench_accounts add primary key (aid)
--- simple
alter table pgbench_tellers add constraint pgbench_tellers_bid_fkey foreign key (bid) references pgbench_branches
--- simple
alter table pgbench_accounts add constraint pgbench_accounts_bid_fkey foreign key (bid) references pgbench_branches
--- simple
alter table pgbench_history add constraint pgbench_history_bid_fkey foreign key (bid) references pgbench_branches
--- simple
alter table pgbench_history add constraint pgbench_history_tid_fkey foreign key (tid) references pgbench_tellers
--- simple
alter table pgbench_history add constraint pgbench_history_aid_fkey foreign key (aid) references pgbench_accounts
--- simple {"startup": {"application_name": "pgbench"}}
select count(*) from pgbench_branches
--- simple
select o.n, p.partstrat, pg_catalog.count(i.inhparent) from pg_catalog.pg_class as c join pg_catalog.pg_namespace as n on (n.oid = c.relnamespace) cross join lateral (select pg_catalog.array_position(pg_catalog.current_schemas(true), n.nspname)) as o(n) left join pg_catalog.pg_partitioned_table as p on (p.partrelid = c.oid) left join pg_catalog.pg_inherits as i on (c.oid = i.inhparent) where c.relname = 'pgbench_accounts' and o.n is not null group by 1, 2 order by 1 asc limit 1
--- simple
vacuum pgbench_branches
--- simple
vacuum pgbench_tellers
--- simple
truncate pgbench_history
--- simple {"session": 1, "startup": {"application_name": "pgbench"}}
BEGIN;
--- simple in a block {"session": 1}
UPDATE pgbench_accounts SET abalance = abalance + 4635 WHERE aid = 83876;
--- simple in a block {"session": 1}
SELECT abalance FROM pgbench_accounts WHERE aid = 83876;
--- simple in a block {"session": 1}
UPDATE pgbench_tellers SET tbalance = tbalance + 4635 WHERE tid = 1;
--- simple in a block {"session": 1}
UPDATE pgbench_branches SET bbalance = bbalance + 4635 WHERE bid = 1;
--- simple in a block {"session": 1}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (1, 1, 83876, 4635, CURRENT_TIMESTAMP);
--- simple in a block {"session": 1}
END;
--- simple {"session": 1}
BEGIN;
--- simple in a block {"session": 1}
UPDATE pgbench_accounts SET abalance = abalance + -1996 WHERE aid = 67712;
--- simple in a block {"session": 1}
SELECT abalance FROM pgbench_accounts WHERE aid = 67712;
--- simple in a block {"session": 1}
UPDATE pgbench_tellers SET tbalance = tbalance + -1996 WHERE tid = 1;
--- simple in a block {"session": 1}
UPDATE pgbench_branches SET bbalance = bbalance + -1996 WHERE bid = 1;
--- simple in a block {"session": 1}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (1, 1, 67712, -1996, CURRENT_TIMESTAMP);
--- simple in a block {"session": 1}
END;
--- simple {"startup": {"application_name": "pgbench"}}
select count(*) from pgbench_branches
--- simple
select o.n, p.partstrat, pg_catalog.count(i.inhparent) from pg_catalog.pg_class as c join pg_catalog.pg_namespace as n on (n.oid = c.relnamespace) cross join lateral (select pg_catalog.array_position(pg_catalog.current_schemas(true), n.nspname)) as o(n) left join pg_catalog.pg_partitioned_table as p on (p.partrelid = c.oid) left join pg_catalog.pg_inherits as i on (c.oid = i.inhparent) where c.relname = 'pgbench_accounts' and o.n is not null group by 1, 2 order by 1 asc limit 1
--- simple
vacuum pgbench_branches
--- simple
vacuum pgbench_tellers
--- simple
truncate pgbench_history
--- simple {"startup": {"application_name": "pgbench"}}
BEGIN;
--- simple in a block
UPDATE pgbench_accounts SET abalance = abalance + 4635 WHERE aid = 83876;
--- simple in a block
SELECT abalance FROM pgbench_accounts WHERE aid = 83876;
--- simple in a block
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (1, 1, 83876, 4635, CURRENT_TIMESTAMP);
--- simple in a block
END;
--- simple
BEGIN;
--- simple in a block
UPDATE pgbench_accounts SET abalance = abalance + -1996 WHERE aid = 67712;
--- simple in a block
SELECT abalance FROM pgbench_accounts WHERE aid = 67712;
--- simple in a block
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (1, 1, 67712, -1996, CURRENT_TIMESTAMP);
--- simple in a block
END;
--- simple {"startup": {"application_name": "pgbench"}}
select count(*) from pgbench_branches
--- simple
select o.n, p.partstrat, pg_catalog.count(i.inhparent) from pg_catalog.pg_class as c join pg_catalog.pg_namespace as n on (n.oid = c.relnamespace) cross join lateral (select pg_catalog.array_position(pg_catalog.current_schemas(true), n.nspname)) as o(n) left join pg_catalog.pg_partitioned_table as p on (p.partrelid = c.oid) left join pg_catalog.pg_inherits as i on (c.oid = i.inhparent) where c.relname = 'pgbench_accounts' and o.n is not null group by 1, 2 order by 1 asc limit 1
--- simple
vacuum pgbench_branches
--- simple
vacuum pgbench_tellers
--- simple
truncate pgbench_history
--- simple {"startup": {"application_name": "pgbench"}}
SELECT abalance FROM pgbench_accounts WHERE aid = 83876;
--- simple
SELECT abalance FROM pgbench_accounts WHERE aid = 1819;
--- simple {"startup": {"application_name": "pgbench"}}
select count(*) from pgbench_branches
--- simple
select o.n, p.partstrat, pg_catalog.count(i.inhparent) from pg_catalog.pg_class as c join pg_catalog.pg_namespace as n on (n.oid = c.relnamespace) cross join lateral (select pg_catalog.array_position(pg_catalog.current_schemas(true), n.nspname)) as o(n) left join pg_catalog.pg_partitioned_table as p on (p.partrelid = c.oid) left join pg_catalog.pg_inherits as i on (c.oid = i.inhparent) where c.relname = 'pgbench_accounts' and o.n is not null group by 1, 2 order by 1 asc limit 1
--- simple
vacuum pgbench_branches
--- simple
vacuum pgbench_tellers
--- simple
truncate pgbench_history
--- extended {"startup": {"application_name": "pgbench"}}
BEGIN;
--- extended in a block {"values": ["4635", "83876"]}
UPDATE pgbench_accounts SET abalance = abalance + $1 WHERE aid = $2;
--- extended in a block {"values": ["83876"]}
SELECT abalance FROM pgbench_accounts WHERE aid = $1;
--- extended in a block {"values": ["4635", "1"]}
UPDATE pgbench_tellers SET tbalance = tbalance + $1 WHERE tid = $2;
--- extended in a block {"values": ["4635", "1"]}
UPDATE pgbench_branches SET bbalance = bbalance + $1 WHERE bid = $2;
--- extended in a block {"values": ["1", "1", "83876", "4635"]}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES ($1, $2, $3, $4, CURRENT_TIMESTAMP);
--- extended in a block
END;
--- extended
BEGIN;
--- extended in a block {"values": ["-1996", "67712"]}
UPDATE pgbench_accounts SET abalance = abalance + $1 WHERE aid = $2;
--- extended in a block {"values": ["67712"]}
SELECT abalance FROM pgbench_accounts WHERE aid = $1;
--- extended in a block {"values": ["-1996", "1"]}
UPDATE pgbench_tellers SET tbalance = tbalance + $1 WHERE tid = $2;
--- extended in a block {"values": ["-1996", "1"]}
UPDATE pgbench_branches SET bbalance = bbalance + $1 WHERE bid = $2;
--- extended in a block {"values": ["1", "1", "67712", "-1996"]}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES ($1, $2, $3, $4, CURRENT_TIMESTAMP);
--- extended in a block
END;
--- simple {"startup": {"application_name": "pgbench"}}
select count(*) from pgbench_branches
--- simple
select o.n, p.partstrat, pg_catalog.count(i.inhparent) from pg_catalog.pg_class as c join pg_catalog.pg_namespace as n on (n.oid = c.relnamespace) cross join lateral (select pg_catalog.array_position(pg_catalog.current_schemas(true), n.nspname)) as o(n) left join pg_catalog.pg_partitioned_table as p on (p.partrelid = c.oid) left join pg_catalog.pg_inherits as i on (c.oid = i.inhparent) where c.relname = 'pgbench_accounts' and o.n is not null group by 1, 2 order by 1 asc limit 1
--- simple
vacuum pgbench_branches
--- simple
vacuum pgbench_tellers
--- simple
truncate pgbench_history
--- extended {"session": 1, "startup": {"application_name": "pgbench"}}
BEGIN;
--- extended in a block {"session": 1, "values": ["4635", "83876"]}
UPDATE pgbench_accounts SET abalance = abalance + $1 WHERE aid = $2;
--- extended in a block {"session": 1, "values": ["83876"]}
SELECT abalance FROM pgbench_accounts WHERE aid = $1;
--- extended in a block {"session": 1, "values": ["1", "1", "83876", "4635"]}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES ($1, $2, $3, $4, CURRENT_TIMESTAMP);
--- extended in a block {"session": 1}
END;
--- extended {"session": 1}
BEGIN;
--- extended in a block {"session": 1, "values": ["-1996", "67712"]}
UPDATE pgbench_accounts SET abalance = abalance + $1 WHERE aid = $2;
--- extended in a block {"session": 1, "values": ["67712"]}
SELECT abalance FROM pgbench_accounts WHERE aid = $1;
--- extended in a block {"session": 1, "values": ["1", "1", "67712", "-1996"]}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES ($1, $2, $3, $4, CURRENT_TIMESTAMP);
--- extended in a block {"session": 1}
END;
--- simple {"startup": {"application_name": "pgbench"}}
select count(*) from pgbench_branches
--- simple
select o.n, p.partstrat, pg_catalog.count(i.inhparent) from pg_catalog.pg_class as c join pg_catalog.pg_namespace as n on (n.oid = c.relnamespace) cross join lateral (select pg_catalog.array_position(pg_catalog.current_schemas(true), n.nspname)) as o(n) left join pg_catalog.pg_partitioned_table as p on (p.partrelid = c.oid) left join pg_catalog.pg_inherits as i on (c.oid = i.inhparent) where c.relname = 'pgbench_accounts' and o.n is not null group by 1, 2 order by 1 asc limit 1
--- simple
vacuum pgbench_branches
--- simple
vacuum pgbench_tellers
--- simple
truncate pgbench_history
--- extended {"values": ["83876"], "startup": {"application_name": "pgbench"}}
SELECT abalance FROM pgbench_accounts WHERE aid = $1;
--- extended {"values": ["1819"]}
SELECT abalance FROM pgbench_accounts WHERE aid = $1;
--- simple {"startup": {"application_name": "pgbench"}}
select count(*) from pgbench_branches
--- simple
select o.n, p.partstrat, pg_catalog.count(i.inhparent) from pg_catalog.pg_class as c join pg_catalog.pg_namespace as n on (n.oid = c.relnamespace) cross join lateral (select pg_catalog.array_position(pg_catalog.current_schemas(true), n.nspname)) as o(n) left join pg_catalog.pg_partitioned_table as p on (p.partrelid = c.oid) left join pg_catalog.pg_inherits as i on (c.oid = i.inhparent) where c.relname = 'pgbench_accounts' and o.n is not null group by 1, 2 order by 1 asc limit 1
--- simple
vacuum pgbench_branches
--- simple
vacuum pgbench_tellers
--- simple
truncate pgbench_history
--- extended {"startup": {"application_name": "pgbench"}}
BEGIN;
--- extended in a block {"values": ["4635", "83876"]}
UPDATE pgbench_accounts SET abalance = abalance + $1 WHERE aid = $2;
--- extended in a block {"values": ["83876"]}
SELECT abalance FROM pgbench_accounts WHERE aid = $1;
--- extended in a block {"values": ["4635", "1"]}
UPDATE pgbench_tellers SET tbalance = tbalance + $1 WHERE tid = $2;
--- extended in a block {"values": ["4635", "1"]}
UPDATE pgbench_branches SET bbalance = bbalance + $1 WHERE bid = $2;
--- extended in a block {"values": ["1", "1", "83876", "4635"]}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES ($1, $2, $3, $4, CURRENT_TIMESTAMP);
--- extended in a block
END;
--- extended
BEGIN;
--- extended in a block {"values": ["-1996", "67712"]}
UPDATE pgbench_accounts SET abalance = abalance + $1 WHERE aid = $2;
--- extended in a block {"values": ["67712"]}
SELECT abalance FROM pgbench_accounts WHERE aid = $1;
--- extended in a block {"values": ["-1996", "1"]}
UPDATE pgbench_tellers SET tbalance = tbalance + $1 WHERE tid = $2;
--- extended in a block {"values": ["-1996", "1"]}
UPDATE pgbench_branches SET bbalance = bbalance + $1 WHERE bid = $2;
--- extended in a block {"values": ["1", "1", "67712", "-1996"]}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES ($1, $2, $3, $4, CURRENT_TIMESTAMP);
--- extended in a block
END;
--- simple {"startup": {"application_name": "pgbench"}}
select count(*) from pgbench_branches
--- simple
select o.n, p.partstrat, pg_catalog.count(i.inhparent) from pg_catalog.pg_class as c join pg_catalog.pg_namespace as n on (n.oid = c.relnamespace) cross join lateral (select pg_catalog.array_position(pg_catalog.current_schemas(true), n.nspname)) as o(n) left join pg_catalog.pg_partitioned_table as p on (p.partrelid = c.oid) left join pg_catalog.pg_inherits as i on (c.oid = i.inhparent) where c.relname = 'pgbench_accounts' and o.n is not null group by 1, 2 order by 1 asc limit 1
--- simple
vacuum pgbench_branches
--- simple
vacuum pgbench_tellers
--- simple
truncate pgbench_history
--- extended {"session": 1, "startup": {"application_name": "pgbench"}}
BEGIN;
--- extended in a block {"session": 1, "values": ["4635", "83876"]}
UPDATE pgbench_accounts SET abalance = abalance + $1 WHERE aid = $2;
--- extended in a block {"session": 1, "values": ["83876"]}
SELECT abalance FROM pgbench_accounts WHERE aid = $1;
--- extended in a block {"session": 1, "values": ["1", "1", "83876", "4635"]}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES ($1, $2, $3, $4, CURRENT_TIMESTAMP);
--- extended in a block {"session": 1}
END;
--- extended {"session": 1}
BEGIN;
--- extended in a block {"session": 1, "values": ["-1996", "67712"]}
UPDATE pgbench_accounts SET abalance = abalance + $1 WHERE aid = $2;
--- extended in a block {"session": 1, "values": ["67712"]}
SELECT abalance FROM pgbench_accounts WHERE aid = $1;
--- extended in a block {"session": 1, "values": ["1", "1", "67712", "-1996"]}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES ($1, $2, $3, $4, CURRENT_TIMESTAMP);
--- extended in a block {"session": 1}
END;
--- simple {"startup": {"application_name": "pgbench"}}
select count(*) from pgbench_branches
--- simple
select o.n, p.partstrat, pg_catalog.count(i.inhparent) from pg_catalog.pg_class as c join pg_catalog.pg_namespace as n on (n.oid = c.relnamespace) cross join lateral (select pg_catalog.array_position(pg_catalog.current_schemas(true), n.nspname)) as o(n) left join pg_catalog.pg_partitioned_table as p on (p.partrelid = c.oid) left join pg_catalog.pg_inherits as i on (c.oid = i.inhparent) where c.relname = 'pgbench_accounts' and o.n is not null group by 1, 2 order by 1 asc limit 1
--- simple
vacuum pgbench_branches
--- simple
vacuum pgbench_tellers
--- simple
truncate pgbench_history
--- extended {"values": ["83876"], "startup": {"application_name": "pgbench"}}
SELECT abalance FROM pgbench_accounts WHERE aid = $1;
--- extended {"values": ["1819"]}
SELECT abalance FROM pgbench_accounts WHERE aid = $1;
--- simple {"startup": {"application_name": "pgbench"}}
select count(*) from pgbench_branches
--- simple
select o.n, p.partstrat, pg_catalog.count(i.inhparent) from pg_catalog.pg_class as c join pg_catalog.pg_namespace as n on (n.oid = c.relnamespace) cross join lateral (select pg_catalog.array_position(pg_catalog.current_schemas(true), n.nspname)) as o(n) left join pg_catalog.pg_partitioned_table as p on (p.partrelid = c.oid) left join pg_catalog.pg_inherits as i on (c.oid = i.inhparent) where c.relname = 'pgbench_accounts' and o.n is not null group by 1, 2 order by 1 asc limit 1
--- simple
vacuum pgbench_branches
--- simple
vacuum pgbench_tellers
--- simple
truncate pgbench_history
--- simple {"startup": {"application_name": "pgbench"}}
BEGIN;
--- simple {"session": 2, "startup": {"application_name": "pgbench"}}
BEGIN;
--- simple in a block
UPDATE pgbench_accounts SET abalance = abalance + 4635 WHERE aid = 83876;
--- simple {"session": 1, "startup": {"application_name": "pgbench"}}
BEGIN;
--- simple {"session": 3, "startup": {"application_name": "pgbench"}}
BEGIN;
--- simple in a block
SELECT abalance FROM pgbench_accounts WHERE aid = 83876;
--- simple in a block
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (1, 1, 83876, 4635, CURRENT_TIMESTAMP);
--- simple in a block
END;
--- simple
BEGIN;
--- simple in a block
UPDATE pgbench_accounts SET abalance = abalance + -1996 WHERE aid = 67712;
--- simple in a block
SELECT abalance FROM pgbench_accounts WHERE aid = 67712;
--- simple in a block
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (1, 1, 67712, -1996, CURRENT_TIMESTAMP);
--- simple in a block
END;
--- simple in a block {"session": 3}
UPDATE pgbench_accounts SET abalance = abalance + 1213 WHERE aid = 28586;
--- simple in a block {"session": 1}
UPDATE pgbench_accounts SET abalance = abalance + 1110 WHERE aid = 27423;
--- simple in a block {"session": 3}
SELECT abalance FROM pgbench_accounts WHERE aid = 28586;
--- simple in a block {"session": 2}
UPDATE pgbench_accounts SET abalance = abalance + -4018 WHERE aid = 71926;
--- simple in a block {"session": 3}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (7, 1, 28586, 1213, CURRENT_TIMESTAMP);
--- simple in a block {"session": 1}
SELECT abalance FROM pgbench_accounts WHERE aid = 27423;
--- simple in a block {"session": 1}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (9, 1, 27423, 1110, CURRENT_TIMESTAMP);
--- simple in a block {"session": 2}
SELECT abalance FROM pgbench_accounts WHERE aid = 71926;
--- simple in a block {"session": 3}
END;
--- simple in a block {"session": 2}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (4, 1, 71926, -4018, CURRENT_TIMESTAMP);
--- simple in a block {"session": 1}
END;
--- simple {"session": 3}
BEGIN;
--- simple in a block {"session": 2}
END;
--- simple {"session": 1}
BEGIN;
--- simple in a block {"session": 3}
UPDATE pgbench_accounts SET abalance = abalance + -834 WHERE aid = 13047;
--- simple {"session": 2}
BEGIN;
--- simple in a block {"session": 3}
SELECT abalance FROM pgbench_accounts WHERE aid = 13047;
--- simple in a block {"session": 3}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (2, 1, 13047, -834, CURRENT_TIMESTAMP);
--- simple in a block {"session": 3}
END;
--- simple in a block {"session": 1}
UPDATE pgbench_accounts SET abalance = abalance + 3925 WHERE aid = 33084;
--- simple in a block {"session": 1}
SELECT abalance FROM pgbench_accounts WHERE aid = 33084;
--- simple in a block {"session": 2}
UPDATE pgbench_accounts SET abalance = abalance + -4012 WHERE aid = 18272;
--- simple in a block {"session": 1}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (5, 1, 33084, 3925, CURRENT_TIMESTAMP);
--- simple in a block {"session": 1}
END;
--- simple in a block {"session": 2}
SELECT abalance FROM pgbench_accounts WHERE aid = 18272;
--- simple in a block {"session": 2}
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (8, 1, 18272, -4012, CURRENT_TIMESTAMP);
--- simple in a block {"session": 2}
END;
--- simple {"startup": {"application_name": "psql"}}
SELECT count(*), sum(abalance) FROM pgbench_accounts
--- simple {"startup": {"application_name": "psql"}}
SELECT count(*), sum(tbalance) FROM pgbench_tellers
--- simple {"startup": {"application_name": "psql"}}
SELECT count(*), sum(bbalance) FROM pgbench_branches
--- simple {"startup": {"application_name": "psql"}}
SELECT count(*), sum(delta) FROM pgbench_history
