import type { DataStore } from './database-kind.ts';

/** Berth knows only their images and ports. A store that gets a `DatabaseKind` leaves this list. */
export const otherStores: readonly DataStore[] = [
  { title: 'SQL Server', role: 'primary', ports: [1433] },
  { title: 'Oracle', role: 'primary', ports: [1521] },
  { title: 'CockroachDB', role: 'primary', ports: [26257] },
  { title: 'CouchDB', role: 'primary', images: /^couchdb$/, ports: [5984] },
  { title: 'Cassandra', role: 'primary', images: /^cassandra$/, ports: [9042] },
  { title: 'ClickHouse', role: 'secondary', images: /^clickhouse-server$/, ports: [8123] },
  { title: 'InfluxDB', role: 'secondary', images: /^influxdb$/, ports: [8086] },
  { title: 'Elasticsearch or OpenSearch', role: 'secondary', images: /^(?:elastic|open)search$/, ports: [9200] },
  { title: 'Memcached', role: 'secondary', images: /^memcached$/, ports: [11211] },
  { title: 'RabbitMQ', role: 'queue', ports: [5671, 5672] },
];
