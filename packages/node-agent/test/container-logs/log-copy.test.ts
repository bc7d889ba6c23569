import { appendFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '@berth/testing';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { criLines } from '../../src/container-logs/cri-format.ts';
import { LogCopy } from '../../src/container-logs/log-copy.ts';
import type { LogCheckpoint } from '../../src/container-logs/log-records.ts';
import { RotatedFile, type RotationLimits } from '../../src/container-logs/rotated-file.ts';
import { jsonLog } from '../../src/engine/json-log.ts';
import { LogFiles } from '../../src/engine/log-files.ts';
import { recordLog } from '../../src/engine/record-log.ts';
import { OpenPath } from '../../src/volume/files/open-path.ts';
import { recordEntry, rotateEngineLog } from '../support/engine-log.ts';

const startMs = Date.UTC(2026, 0, 1);

class Killed extends Error {}

/** A container's log in the engine, and agents that copy it one after the other. */
class Bench implements Disposable {
  readonly #root = mkdtempSync(join(tmpdir(), 'berth-log-copy-'));
  readonly source = join(this.#root, 'container.log');
  readonly #output = join(this.#root, 'output');
  readonly #limits: RotationLimits;
  /** Jumps, so that every file is old enough to be rotated. */
  #monotonicMs = 0;
  lines = 0;
  checkpoint: LogCheckpoint | undefined;

  constructor(limits: RotationLimits = { fileBytes: 200, files: 1_000 }) {
    this.#limits = limits;
    mkdirSync(this.#output);
    writeFileSync(this.source, '');
  }

  [Symbol.dispose](): void {
    rmSync(this.#root, { recursive: true });
  }

  /** Every line has the same time unless `stepMs` is given, so that only the checkpoint determines where to continue. */
  write(count: number, stepMs = 0): void {
    for (const end = this.lines + count; this.lines < end; this.lines += 1)
      appendFileSync(this.source, recordEntry(`line ${this.lines}\n`, 'stdout', startMs + this.lines * stepMs));
  }

  /** Runs an agent that is killed within its write number `killedAt`: a checkpoint, a rename or an append, of which only a part arrives. */
  async copy(killedAt = Number.POSITIVE_INFINITY): Promise<string> {
    let writes = 0;
    const isKilled = (): boolean => writes++ >= killedAt;
    const clock = { wallMs: () => startMs, monotonicMs: () => (this.#monotonicMs += 60_000) };
    await using source = await LogFiles.open(this.source, { follow: true });
    await using output = new RotatedFile(await OpenPath.trusted(this.#output), '0.log', this.#limits, clock);
    const [append, rotate] = [output.append.bind(output), output.rotate.bind(output)];
    output.append = async (text) => {
      if (!isKilled()) return await append(text);
      await append(text.subarray(0, Math.floor(text.length * 0.6)));
      throw new Killed();
    };
    output.rotate = (name) => (isKilled() ? Promise.reject(new Killed()) : rotate(name));
    const save = async (checkpoint: LogCheckpoint): Promise<void> => {
      if (isKilled()) throw new Killed();
      this.checkpoint = checkpoint;
    };
    try {
      const copy = new LogCopy({ source, format: recordLog, output, save });
      const resumed = await copy.resume(this.checkpoint);
      await until(
        async () => !(await copy.step()),
        () => undefined,
      );
      await copy.checkpoint();
      return resumed;
    } catch (error) {
      if (error instanceof Killed) return 'killed';
      throw error;
    }
  }

  /** Oldest first. */
  get files(): readonly string[] {
    const [current = '', ...rotated] = readdirSync(this.#output).sort();
    return [...rotated, current];
  }

  /** The numbers of the lines in all files; a damaged line is returned as it is. */
  get copied(): readonly (number | string)[] {
    const lines = this.files.flatMap((name) => readFileSync(join(this.#output, name), 'utf8').split('\n').slice(0, -1));
    return lines
      .map((line) => Number(/^\S{30} stdout F line (\d+)$/.exec(line)?.[1] ?? Number.NaN))
      .map((number, at) => (Number.isNaN(number) ? (lines[at] ?? '') : number));
  }
}

function range(from: number, to: number): readonly number[] {
  return Array.from({ length: to - from }, (_, at) => from + at);
}

test('entries become CRI lines with their time, stream, tag and exact bytes', () => {
  const entries = Buffer.concat([
    recordEntry('first part ', 'stdout', startMs + 1),
    recordEntry(Buffer.from([0xff, 0x0a]), 'stdout', startMs + 999),
    recordEntry('\n', 'stderr', startMs + 1_000),
  ]);
  const { text, end } = criLines(recordLog, Buffer.concat([entries, entries.subarray(0, 20)]));
  expect(text.toString('latin1').split('\n')).toEqual([
    '2026-01-01T00:00:00.001000000Z stdout P first part ',
    '2026-01-01T00:00:00.999000000Z stdout F \xff',
    '2026-01-01T00:00:01.000000000Z stderr F ',
    '',
  ]);
  expect(end).toBe(entries.length);
});

test('the JSON log of a container of an early release is converted too', () => {
  const entry = `${JSON.stringify({ log: 'text\n', stream: 'stderr', time: '2026-01-01T00:00:00.5Z' })}\n`;
  expect(String(criLines(jsonLog, Buffer.from(entry)).text)).toBe('2026-01-01T00:00:00.500000000Z stderr F text\n');
});

test('no line is lost, repeated or damaged, wherever agents are killed and whenever either log is rotated', async () => {
  const round = fc.record({
    lines: fc.integer({ min: 0, max: 6 }),
    rotates: fc.boolean(),
    killedAt: fc.integer({ min: 0, max: 7 }),
  });
  await fc.assert(
    fc.property(fc.array(round, { minLength: 4, maxLength: 12 }), async (rounds) => {
      using bench = new Bench();
      let rotations = 0;
      for (const { killedAt, lines, rotates } of rounds) {
        bench.write(lines);
        if (rotates && lines > 0 && rotations++ < 4) rotateEngineLog(bench.source);
        await bench.copy(killedAt);
      }
      expect(await bench.copy()).toBe('exact');
      expect(bench.copied).toEqual(range(0, bench.lines));
    }),
    { numRuns: 60 },
  );
});

test('files are rotated under the names that the kubelet uses, and the oldest are removed', async () => {
  using bench = new Bench({ fileBytes: 200, files: 3 });
  for (let round = 0; round < 5; round += 1) {
    bench.write(5);
    await bench.copy();
  }
  expect(bench.files).toEqual(['0.log.20260101-000002', '0.log.20260101-000003', '0.log']);
  expect(bench.copied).toEqual(range(10, 25));
});

test('when the engine has removed lines meanwhile, the gap is reported and the copy continues with the oldest line left', async () => {
  using bench = new Bench();
  bench.write(2, 1);
  await bench.copy();
  for (let file = 0; file < 6; file += 1) {
    rotateEngineLog(bench.source);
    bench.write(1, 1);
  }
  expect(await bench.copy()).toBe('gap');
  expect(bench.copied).toEqual([0, 1, ...range(3, 8)]);
});

test('without its checkpoint the copy continues after the time of the last line', async () => {
  using bench = new Bench();
  bench.write(3, 1);
  await bench.copy();
  bench.checkpoint = undefined;
  bench.write(2, 1);
  await bench.copy();
  expect(bench.copied).toEqual(range(0, 5));
});
