// Random migrations of PostgreSQL, MariaDB and SQLite. Full dumps before and after each say what it has really lost.
import { type Dice, dice } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { DatabaseLab, type LabDatabase, verdictOn } from './database-lab.ts';

const engines = ['postgresql', 'mysql', 'sqlite'] as const;
type Engine = (typeof engines)[number];

/** Where the data of a first table is now. Each column that is missing in `columns` was dropped. */
interface Whereabouts {
  name: string | undefined;
  readonly columns: Map<string, string>;
}

const columnNames = ['id', 'email', 'price', 'note', 'body', 'unused'];
/** `events` has no primary key, and `log` has equal rows too. */
const keyed = ['orders', 'sessions'];
const tableNames = [...keyed, 'events', 'log'];

function schema(engine: Engine, random: Dice, sqliteFile: string): string {
  const tables = tableNames.map((name) => {
    const rows = Array.from({ length: 1 + random(40) }, (_, at) => {
      const n = name === 'log' ? 1 + random(4) : at + 1;
      const note = n % 3 === 0 ? 'null' : `'${['NULL', 'ö', ''][n % 4] ?? `note ${n}`}'`;
      return `(${n}, 'user${n % 7}@example.com', ${n}.50, ${note}, '${'long '.repeat(20)}${n}', null)`;
    });
    const columns = 'email varchar(60), price decimal(8, 2), note varchar(40), body text, unused int';
    return `create table ${name} (id int ${keyed.includes(name) ? 'primary key' : ''}, ${columns});
      insert into ${name} values ${rows};`;
  });
  const clear = {
    postgresql: 'drop schema public cascade; create schema public;',
    mysql: 'drop database shop; create database shop; use shop;',
    sqlite: `.open --new '${sqliteFile}'\npragma journal_mode = ${['wal', 'delete'][random(2)]};`,
  };
  return [clear[engine], ...tables].join('\n');
}

/** One statement or a few for a table. It notes the names that they change. */
function change(engine: Engine, random: Dice, place: Whereabouts, fresh: string): string {
  const { columns, name: table } = place;
  const others = [...columns.keys()].filter((each) => each !== 'id');
  const first = others[random(others.length)] ?? 'id';
  const column = columns.get(first);
  const some = `id % ${2 + random(5)} = ${random(2)}`;
  const value = first === 'price' || first === 'unused' ? '77' : "'new'";
  const harmless = [
    () => `alter table ${table} add ${fresh} int`,
    () => `alter table ${table} add ${fresh} varchar(9) default '${fresh}'`,
    () => `create index ${fresh} on ${table} (id)`,
    () => `create table ${fresh} as select id + 1000 as id from ${table}`,
    () => `insert into ${table} (id) values (${fresh.slice(1)} + 100)`,
    () => `update ${table} set ${column} = ${value} where ${column} is null`,
    () => `update ${table} set ${column} = ${column}`,
    () => `delete from ${table} where id < 0`,
    () => `begin; delete from ${table}; rollback`,
    () => ({ postgresql: `vacuum full ${table}`, mysql: `optimize table ${table}`, sqlite: 'vacuum' })[engine],
    () => {
      const price = columns.get('price');
      if (engine === 'sqlite' || price === undefined) return 'select 1';
      return `alter table ${table} ${engine === 'mysql' ? `modify ${price}` : `alter ${price} type`} decimal(12, 4)`;
    },
    () =>
      `create table ${fresh} as select * from ${table}; drop table ${table}; alter table ${fresh} rename to ${table}`,
    () => {
      place.name = fresh;
      return `alter table ${table} rename to ${fresh}`;
    },
    () => {
      columns.set(first, fresh);
      return `alter table ${table} rename column ${column} to ${fresh}`;
    },
    () => {
      if (first === 'price' || first === 'unused') return 'select 1';
      columns.set(first, fresh);
      return `alter table ${table} add ${fresh} text; update ${table} set ${fresh} = ${column}; alter table ${table} drop ${column}`;
    },
  ];
  const risky = [
    () => `delete from ${table} where ${some}`,
    () => `delete from ${table} where id = 1; insert into ${table} (id) values (${fresh.slice(1)} + 100)`,
    () => (engine === 'sqlite' ? `delete from ${table}` : `truncate ${table}`),
    () => `update ${table} set ${column} = ${value} where ${some}`,
    () => `update ${table} set ${column} = null where ${some}`,
    () => `update ${table} set ${columns.get('price') ?? 'id'} = round(${columns.get('price') ?? 'id'})`,
    () => {
      columns.delete(first);
      return `alter table ${table} drop ${column}`;
    },
    () => {
      place.name = undefined;
      return `create table ${fresh} as select id + 1000 as id from ${table}; drop table ${table}`;
    },
  ];
  const choices = random(10) < 3 ? risky : harmless;
  return `${choices[random(choices.length)]?.()};`;
}

type Row = Readonly<Record<string, string | null>>;

/** With the first names of its columns. */
async function dump(database: LabDatabase, { columns, name }: Whereabouts): Promise<readonly Row[]> {
  if (name === undefined) return [];
  const fields = [...columns.values()].map((each) => `${each} is null, ${each}`);
  return (await database.run(`select ${fields} from ${name};`))
    .split('\n')
    .slice(0, -1)
    .map((line) => {
      const texts = line.split('\t');
      const values = [...columns.keys()].map((column, at) => {
        const text = texts[2 * at + 1] ?? '';
        return [
          column,
          ['t', '1'].includes(texts[2 * at] ?? '') ? null : column === 'price' ? `${Number(text)}` : text,
        ];
      });
      return Object.fromEntries(values);
    });
}

/** The number of deleted rows, and by column the number of lost values. */
function lossesBetween(before: readonly Row[], after: readonly Row[]): Readonly<Record<string, number>> {
  const [left, losses] = [[...after], {} as Record<string, number>];
  for (const row of before) {
    const at = left.findIndex(({ id }) => id === row['id']);
    const [later] = at < 0 ? [] : left.splice(at, 1);
    const lost = later ? columnNames.filter((each) => row[each] !== null && row[each] !== later[each]) : ['rows'];
    for (const each of lost) losses[each] = (losses[each] ?? 0) + 1;
  }
  return losses;
}

/** Each round migrates all three databases. */
export function testGeneratedMigrations(rounds: number): void {
  const firstSeed = Number(process.env['PROPERTY_SEED'] ?? 1) * 1_000;
  const verdicts = new Set<string>();
  let lab: DatabaseLab;
  beforeAll(async () => {
    lab = await DatabaseLab.open(engines);
  });
  afterAll(() => lab?.[Symbol.asyncDispose]());

  test.each(Array.from({ length: rounds }, (_, index) => firstSeed + index))(
    'full dumps agree with the verdicts on the migrations of seed %i',
    async (seed) => {
      const random = dice(seed);
      const cases = engines.map((engine) => {
        const start = () =>
          tableNames.map((name) => ({ name, columns: new Map(columnNames.map((each) => [each, each])) }));
        const [first, places]: Whereabouts[][] = [start(), start()];
        const statements = Array.from({ length: 1 + random(4) }, (_, step) => {
          const existing = places.filter(({ name }) => name !== undefined);
          return change(engine, random, existing[random(existing.length)] as Whereabouts, `x${step}`);
        });
        const tables = schema(engine, random, `${lab.copy('sqlite').directory}/shop`);
        return { engine, first, places, tables, migration: statements.join('\n') };
      });
      const dumps = (side: 'first' | 'places') =>
        Promise.all(cases.map((each) => Promise.all(each[side].map((place) => dump(lab.copy(each.engine), place)))));
      await Promise.all(cases.map(({ engine, tables }) => lab.fill(engine, tables)));
      const before = await dumps('first');
      const migrate = () => Promise.all(cases.map(({ engine, migration }) => lab.copy(engine).run(migration)));
      const { report } = await lab.compare(engines, migrate);
      const after = await dumps('places');
      for (const [index, { engine, migration, places }] of cases.entries()) {
        const real = tableNames.map((_, at) => lossesBetween(before[index]?.[at] ?? [], after[index]?.[at] ?? []));
        const { phase, report: own, text } = verdictOn(engine, report);
        const story = `${engine}:\n${migration}\n${text}`;
        const losing = tableNames.filter((_, at) => Object.keys(real[at] ?? {}).length > 0);
        expect.soft(phase, story).toBe(losing.length > 0 ? 'Failed' : 'Passed');
        expect.soft(new Set(own.losses.map(({ table }) => table)), story).toEqual(new Set(losing));
        verdicts.add(`${engine} ${phase}`);
        // A rename that also loses data is reported as the loss of everything under the old name.
        for (const [at, table] of keyed.entries()) {
          const { columns, name } = places[at] as Whereabouts;
          if (name !== table || [...columns].some(([one, other]) => one !== other)) continue;
          const counts = own.losses
            .filter((each) => each.table === table)
            .map((each) => [each.column ?? 'rows', each.count]);
          expect.soft(Object.fromEntries(counts), story).toEqual(real[at]);
        }
      }
    },
  );

  test('each database has had a migration that passed, and one that failed', () => {
    expect(verdicts.size).toBe(2 * engines.length);
  });
}
