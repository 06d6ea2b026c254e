<?php
// PHP's PDO, with statements prepared by the server and by itself.

function scenario(string $name, callable $ask): void
{
    try {
        $value = json_encode($ask());
    } catch (PDOException $e) {
        $value = 'error: ' . json_encode($e->getMessage());
    }
    echo "$name: $value\n";
}

function run(string $sql, array $values = [], array $options = []): PDOStatement
{
    global $db;
    $statement = $db->prepare($sql, $options);
    $statement->execute($values);
    return $statement;
}

$db = new PDO('pgsql:', options: [PDO::ATTR_DEFAULT_FETCH_MODE => PDO::FETCH_ASSOC]);
scenario('names', fn() => $db->exec("SET NAMES 'utf8'"));
scenario('columns', function () {
    $people = run('SELECT * FROM people');
    $oids = ['pgsql:oid' => 0, 'pgsql:table_oid' => 0];
    return array_map(fn($n) => array_diff_key($people->getColumnMeta($n), $oids), range(0, $people->columnCount() - 1));
});
foreach (['prepared' => false, 'emulated' => true] as $mode => $emulated) {
    $db->setAttribute(PDO::ATTR_EMULATE_PREPARES, $emulated);
    scenario("$mode rows", fn() => run('SELECT * FROM shop.products WHERE active = ? ORDER BY sku LIMIT ?', [true, 5])->fetchAll());
    scenario("$mode names", fn() => run('SELECT * FROM people WHERE name = :name OR extra ?? :key ORDER BY id', ['name' => "O'Neil", 'key' => 'a'])->fetchAll());
    $db->beginTransaction();
    scenario("$mode insert", fn() => run('INSERT INTO people (name, born) VALUES (?, ?)', ['Eve', null])->rowCount());
    scenario("$mode last id", fn() => [$db->lastInsertId(), $db->lastInsertId('people_id_seq')]);
    scenario("$mode error", fn() => run('UPDATE people SET height = ? WHERE id = 1', [-1]));
    scenario("$mode rollback", fn() => [$db->rollBack(), run('SELECT count(*) FROM people')->fetchColumn()]);
}
scenario('bytes', function () use ($db) {
    $update = $db->prepare("UPDATE shop.products SET picture = ? WHERE sku = 'A-1' RETURNING picture");
    $update->bindValue(1, "\0\xff", PDO::PARAM_LOB);
    $update->execute();
    return bin2hex(stream_get_contents($update->fetchColumn()));
});
scenario('scroll', function () {
    $cursor = run('SELECT id FROM people ORDER BY id', [], [PDO::ATTR_CURSOR => PDO::CURSOR_SCROLL]);
    return array_map(fn($where) => $cursor->fetch(PDO::FETCH_NUM, $where, 3), [PDO::FETCH_ORI_LAST, PDO::FETCH_ORI_PRIOR, PDO::FETCH_ORI_FIRST, PDO::FETCH_ORI_ABS]);
});
scenario('copy in', fn() => $db->pgsqlCopyFromArray('"Mixed Case"', ["1\ta", "2\t\\N"]));
scenario('copy out', fn() => $db->pgsqlCopyToArray('"Mixed Case"'));
