import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { FakeWorld } from '@berth/testing';
import Docker from 'dockerode';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { dockerLogs } from '../../src/engine/docker-logs.ts';
import type { LogRequest } from '../../src/engine/engine.ts';
import { jsonLog } from '../../src/engine/json-log.ts';
import { LogFiles } from '../../src/engine/log-files.ts';
import type { LogFormat } from '../../src/engine/log-format.ts';
import { LogLines } from '../../src/engine/log-lines.ts';
import { recordLog } from '../../src/engine/record-log.ts';
import { recordEntry, rotateEngineLog } from '../support/engine-log.ts';

const filesKept = 5;
const world = new FakeWorld();
let directory: string;
let path: string;
let format: LogFormat;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'berth-log-'));
  path = join(directory, 'containers/c/local-logs/container.log');
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, '');
  format = recordLog;
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

/** Writes entries as Docker does, each a second after the one before. */
let second = 0;
beforeEach(() => {
  second = 0;
});
function write(log: string | Buffer, stream = 'stdout'): void {
  const timeMs = Date.UTC(2026, 0, 1) + second++ * 1000 + 500;
  appendFileSync(path, format === jsonLog ? jsonEntry(String(log), stream, timeMs) : recordEntry(log, stream, timeMs));
}

function jsonEntry(log: string, stream: string, timeMs: number): string {
  return `${JSON.stringify({ log, stream, time: new Date(timeMs).toISOString().replace('500Z', '5Z') })}\n`;
}

function rotate(): void {
  rotateEngineLog(path);
}

async function readOn(files: LogFiles, lines: LogLines): Promise<string> {
  let text = '';
  for (let bytes = await files.read(); bytes !== undefined; bytes = await files.read())
    text += Buffer.concat(lines.take(bytes).map((chunk) => chunk.bytes)).toString();
  return text;
}

/** A fake engine that points the container's log at our file. */
const docker = new Docker({ socketPath: '/nowhere' });
docker.getContainer = (id) => {
  const container = new Docker.Container(docker.modem, id);
  const LogConfig = { Type: format === jsonLog ? 'json-file' : 'local', Config: {} };
  const State = { StartedAt: '2026-01-01T00:00:00Z' };
  const inspected = { Id: id, LogPath: path, State, HostConfig: { LogConfig } } as Docker.ContainerInspectInfo;
  return Object.assign(container, { inspect: async () => inspected });
};

async function read(options: Omit<Partial<LogRequest>, 'follow'> = {}): Promise<string> {
  const place = { docker, filePrefix: '', rootDirectory: async () => directory, world };
  const request = { follow: false, timestamps: false, ...options };
  const parts: Uint8Array[] = [];
  for await (const { bytes } of dockerLogs(place, 'c', request, new AbortController().signal)) parts.push(bytes);
  return Buffer.concat(parts).toString();
}

describe.each([
  { driver: 'local', chosen: recordLog },
  { driver: 'json-file', chosen: jsonLog },
])('log driver $driver', ({ chosen }) => {
  beforeEach(() => {
    format = chosen;
  });

  test('a fragmented line is one line with one timestamp, even if the other stream interleaves', async () => {
    write('begin,');
    write('trouble\n', 'stderr');
    write('middle,');
    write('end\n');
    expect(await read({ timestamps: true })).toBe(
      '2026-01-01T00:00:01.500000000Z trouble\n2026-01-01T00:00:00.500000000Z begin,middle,end\n',
    );
  });

  test.each([
    { tail: 0, wanted: '' },
    { tail: 1, wanted: 'long, long\n' },
    { tail: 2, wanted: 'two\nlong, long\n' },
    { tail: 3, wanted: 'one\ntwo\nlong, long\n' },
    { tail: 4, wanted: 'one\ntwo\nlong, long\n' },
  ])('the last $tail lines are whole lines, also across files', async ({ tail, wanted }) => {
    write('one\n');
    rotate();
    write('two\n');
    write('long,');
    rotate();
    write(' long\n');
    expect(await read({ tailLines: tail })).toBe(wanted);
  });

  test('a range selects one run, and the tail is that of the range', async () => {
    for (const line of ['first', 'second', 'second again', 'third']) write(`${line}\n`);
    const range = { sinceMs: Date.UTC(2026, 0, 1, 0, 0, 1), untilMs: Date.UTC(2026, 0, 1, 0, 0, 3) };
    expect(await read(range)).toBe('second\nsecond again\n');
    expect(await read({ ...range, tailLines: 1 })).toBe('second again\n');
  });

  test('tails a log that is longer than one read', async () => {
    for (let line = 0; line < 30; line += 1) write(`${line} ${'x'.repeat(16_000)}\n`);
    expect((await read({ tailLines: 20 })).split('\n').map((line) => line.split(' ')[0])).toEqual([
      ...Array.from({ length: 20 }, (_, index) => String(index + 10)),
      '',
    ]);
  });

  test('unterminated output at the end is the last line', async () => {
    write('one\n');
    write('Password: ');
    expect(await read({ tailLines: 1 })).toBe('Password: ');
    expect(await read()).toBe('one\nPassword: ');
  });

  test('the since filter uses the time at which a line began', async () => {
    write('before, ');
    write('and after\n');
    write('later\n');
    expect(await read({ sinceMs: Date.parse('2026-01-01T00:00:01Z') })).toBe('later\n');
  });
});

test('non-UTF-8 bytes are preserved, even where a long line was split', async () => {
  const line = Buffer.from([0xff, 0, 0x80, 0xc3]);
  write(line);
  write(Buffer.from([0xa4, 0x0a]));
  await using files = await LogFiles.open(path, { follow: false, world });
  const lines = new LogLines({ format, timestamps: false, sinceMs: undefined });
  const [chunk] = lines.take((await files.read()) ?? Buffer.alloc(0));
  expect([...(chunk?.bytes ?? [])]).toEqual([...line, 0xa4, 0x0a]);
});

test.each([{ kept: 2 }, { kept: 10 }, { kept: 40 }])(
  'a full disk left $kept bytes of an entry: the surrounding entries are read',
  async ({ kept }) => {
    write('one\n');
    const entry = recordEntry('lost, with words enough for the length that is wanted\n', 'stdout', 0);
    appendFileSync(path, entry.subarray(0, kept));
    expect(await read({ tailLines: 1 })).toBe('one\n');
    write('two\n');
    write('three\n');
    expect(await read()).toBe('one\ntwo\nthree\n');
    expect(await read({ tailLines: 3 })).toBe('one\ntwo\nthree\n');
    expect(await read({ tailLines: 1 })).toBe('three\n');
  },
);

test('a slow follower gets every line once, even after the files were rotated away', async () => {
  await using files = await LogFiles.open(path, { follow: true, world });
  const lines = new LogLines({ format, timestamps: false, sinceMs: undefined });
  const wanted: string[] = [];
  for (let round = 0; round < 4 * filesKept; round += 1) {
    wanted.push(`first of ${round}\n`, `last of ${round}\n`);
    for (const line of wanted.slice(-2)) write(line);
    if (round % 3 !== 2) await files.scan();
    rotate();
  }
  await files.scan();
  expect(await readOn(files, lines)).toBe(wanted.join(''));
});

test('a follower that is too far behind gets an error and releases its files', async () => {
  await using files = await LogFiles.open(path, { follow: true, world });
  const rotations = async () => {
    for (let round = 0; round < 60; round += 1) {
      rotate();
      await files.scan();
    }
  };
  await expect(rotations()).rejects.toThrow("the reader is 50 files behind the container's output");
});
