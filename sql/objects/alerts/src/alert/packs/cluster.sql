-- What `CALL sys.install_pack('cluster')` creates. sys.metrics has its rows in the default database, for superusers.
CREATE ALERT IF NOT EXISTS cluster_node_lost EVERY '15 seconds' SEVERITY CRITICAL KEYED BY (node_id) FOR '1 minute'
  COMMENT 'A node cannot be reached.'
AS SELECT node_id, address, problem FROM sys.nodes WHERE NOT reachable AND state <> 'removing';

CREATE ALERT IF NOT EXISTS cluster_node_problem EVERY '1 minute' KEYED BY (node_id) FOR '2 minutes'
  COMMENT 'A node responds, but reports a problem such as a full disk or a broken link.'
AS SELECT node_id, address, problem FROM sys.nodes WHERE reachable AND problem IS NOT NULL AND state <> 'removing';

CREATE ALERT IF NOT EXISTS cluster_few_voters EVERY '1 minute' FOR '5 minutes'
  COMMENT 'Some groups have fewer than three voters, and would stop with the loss of one.'
AS SELECT count(*) AS groups FROM sys.groups WHERE cardinality(voters) < 3 HAVING count(*) > 0;

CREATE ALERT IF NOT EXISTS cluster_node_lag EVERY '1 minute' KEYED BY (node_id) FOR '5 minutes'
  COMMENT 'A node is far behind the leaders, or lacks parts.'
AS SELECT node_id, address, lag, missing_parts FROM sys.nodes WHERE reachable AND (lag > 10000 OR missing_parts > 0);

CREATE ALERT IF NOT EXISTS cluster_group_without_leader EVERY '15 seconds' SEVERITY CRITICAL FOR '30 seconds'
  COMMENT 'Some groups have no leader, so their databases are unavailable.'
AS SELECT count(*) AS groups FROM sys.groups WHERE leader IS NULL HAVING count(*) > 0;

-- The loss of one node causes at most one election in each of the 17 groups.
CREATE ALERT IF NOT EXISTS cluster_elections EVERY '1 minute'
  COMMENT 'Leaders change more often than the loss of one node explains.'
AS SELECT max(elections) AS elections
   FROM (SELECT sum(grown) AS elections
         FROM (SELECT labels ->> 'node' AS node, value - lag(value) OVER (PARTITION BY labels ->> 'node' ORDER BY at) AS grown
               FROM sys.metrics WHERE name = 'sightline_cluster_elections_total' AND at > now() - interval '15 minutes') samples
         WHERE grown > 0 GROUP BY node) nodes
   HAVING max(elections) > 17;

CREATE ALERT IF NOT EXISTS cluster_clock_offset EVERY '1 minute' KEYED BY (node_id) FOR '2 minutes'
  COMMENT 'The clock of a node is drifting. At one second the node stops leading groups.'
AS SELECT node_id, address, extract(epoch FROM clock_offset) AS seconds FROM sys.nodes
   WHERE reachable AND abs(extract(epoch FROM clock_offset)) > 0.5;

CREATE ALERT IF NOT EXISTS cluster_divergence EVERY '1 minute' SEVERITY CRITICAL KEYED BY (node)
  COMMENT 'Since its start, a node has found that its data differed from that of the majority.'
AS SELECT labels ->> 'node' AS node, max(value) AS divergences FROM sys.metrics
   WHERE name = 'sightline_cluster_divergences_total' AND at > now() - interval '10 minutes'
   GROUP BY labels ->> 'node' HAVING max(value) > 0;
