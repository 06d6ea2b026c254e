SELECT min(code), min(name) FROM people;
SELECT * FROM orders ORDER BY price;
SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conname IN ('people_seat_key', 'visits_person_fkey') ORDER BY conname;
DELETE FROM people WHERE code = '9';
SELECT person FROM orders;
