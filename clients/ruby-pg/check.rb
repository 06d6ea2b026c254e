# Ruby's pg, with the type maps that it loads from the catalog.
require 'pg'

def scenario(name)
  puts "#{name}: #{yield.inspect}"
rescue StandardError => e
  puts "#{name}: error: #{e.class} #{e.message.inspect}"
end

db = PG.connect
scenario('encoding') { db.set_client_encoding('unicode') }
scenario('map of results') { (db.type_map_for_results = PG::BasicTypeMapForResults.new(db)).class }
scenario('map of parameters') { (db.type_map_for_queries = PG::BasicTypeMapForQueries.new(db)).class }
%w[people shop.products shop.orders].each { |table| scenario(table) { db.exec("SELECT * FROM #{table} ORDER BY 1").to_a } }
scenario('parameters') { db.exec_params('SELECT name FROM people WHERE id = ANY($1) AND made > $2 AND height < $3 ORDER BY id', [[1, 2], Time.utc(2020), 1.65]).values }
scenario('binary') { db.exec_params('SELECT id, name, height, made FROM people WHERE id = $1', [1], 1).values }
scenario('prepare') { db.prepare('add', 'INSERT INTO people (name, tags, extra) VALUES ($1, $2, $3) RETURNING id, tags, extra').cmd_status }
scenario('describe') { db.describe_prepared('add').then { |it| [it.fields, Array.new(it.nparams) { |n| it.paramtype(n) }] } }
scenario('transaction') { db.transaction { db.exec_prepared('add', ['Eve', %w[a b], { a: 1 }]).values } }
scenario('error of a key') { db.transaction { db.exec("INSERT INTO people (id, name) VALUES (1, 'Twin')") } }
scenario('error of a reference') { db.exec('INSERT INTO shop.orders (person) VALUES (99)').cmd_tuples }
scenario('copy in') { db.copy_data('COPY "Mixed Case" FROM STDIN', PG::TextEncoder::CopyRow.new) { db.put_copy_data([1, "a\tb"]) }.cmd_tuples }
scenario('copy out') do
  rows = []
  db.copy_data('COPY "Mixed Case" TO STDOUT', PG::TextDecoder::CopyRow.new) { rows << db.get_copy_data while rows.all? }
  rows
end
scenario('row by row') do
  db.send_query('SELECT generate_series(1, 1000)')
  db.set_single_row_mode
  db.get_result.stream_each_row.count.tap { db.discard_results }
end
scenario('notify') do
  db.exec("LISTEN news; NOTIFY news, 'hello'")
  db.wait_for_notify(5) { |channel, _, payload| break [channel, payload] }
end
scenario('cursor') do
  db.transaction do
    db.exec('DECLARE sales CURSOR FOR SELECT * FROM shop.sales ORDER BY id')
    db.exec('FETCH 2 FROM sales').values
  end
end
scenario('error of a timeout') { db.exec('SET LOCAL statement_timeout = 50; SELECT pg_sleep(5)') }
scenario('pipeline') do
  db.enter_pipeline_mode
  [1, 2].each { |id| db.send_query_params('SELECT name FROM people WHERE id = $1', [id]) }
  db.pipeline_sync
  Array.new(5) { db.get_result&.values }
end
