// A shop with orders and their items. `migrate VERSION` changes its tables, and `serve` shows its revenue.
'use strict';
const { createServer } = require('node:http');
const { DatabaseSync } = require('node:sqlite');

const migrations = [
  `create table orders (id integer primary key, email text);
   create table order_items (order_id references orders on delete cascade, cents integer);
   with recursive n(id) as (select 1 union all select id + 1 from n where id < 500)
     insert into orders select id, 'user' || id || '@example.com' from n;
   insert into order_items select id, 1900 from orders`,
  // SQLite adds a constraint by rebuilding the table. Dropping the old one deletes the items of all orders.
  `create table new_orders (id integer primary key, email text not null);
   insert into new_orders select * from orders;
   drop table orders;
   alter table new_orders rename to orders`,
];

const [command, version] = process.argv.slice(2);
const database = new DatabaseSync('/data/shop.db', { timeout: 5000 });

if (command === 'migrate') {
  const { user_version: present } = database.prepare('pragma user_version').get();
  for (let number = present + 1; number <= Math.min(Number(version), migrations.length); number++)
    database.exec(`begin; ${migrations[number - 1]}; pragma user_version = ${number}; commit`);
} else {
  process.on('SIGTERM', () => process.exit(0));
  createServer((_request, response) => {
    const { cents } = database.prepare('select coalesce(sum(cents), 0) as cents from order_items').get();
    response.end(`Revenue: ${cents / 100}\n`);
  }).listen(3000);
}
