import { duplexPair } from 'node:stream';
import { ChannelSocket, channel } from '@berth/wire';
import { realWorld, type World } from '@berth/world';
import { expect, test } from 'vitest';
import { StreamExchange } from '../../src/gateway/stream-exchange.ts';

/** A manually advanced clock that runs due timers in order. */
class ManualClock {
  #nowMs = 0;
  readonly #due = new Set<{ readonly atMs: number; readonly run: () => void }>();
  readonly world: World = {
    ...realWorld,
    clock: { monotonicMs: () => this.#nowMs, wallMs: () => this.#nowMs },
    timers: {
      ...realWorld.timers,
      after: (delayMs, run) => {
        const entry = { atMs: this.#nowMs + delayMs, run };
        this.#due.add(entry);
        return { [Symbol.dispose]: () => void this.#due.delete(entry) };
      },
    },
  };

  turn(ms: number): void {
    this.#nowMs += ms;
    for (const entry of [...this.#due]) if (entry.atMs <= this.#nowMs && this.#due.delete(entry)) entry.run();
  }

  get waiting(): number {
    return this.#due.size;
  }
}

const never = new AbortController().signal;
const request = { kind: 'connect', podUid: 'u', port: 80 } as const;

test('clients keep waiting while their agent connects for others, and time out once it stops', async () => {
  const clock = new ManualClock();
  const exchange = new StreamExchange(clock.world);
  const asked: string[] = [];
  const open = (): Promise<unknown> =>
    exchange.open('n1', request, never, async ({ tunnelId }) => void asked.push(tunnelId));
  const connect = (tunnelId: string | undefined): boolean =>
    exchange.accept(tunnelId ?? '', 'n1', () => {
      const [near, far] = duplexPair();
      void new ChannelSocket(far).send(channel.status, Buffer.from('{"status":"Success"}'));
      return near;
    });
  const [first, second, third] = [open(), open(), open()];
  const rejected = expect(third).rejects.toThrow('its agent did not connect to this server within 10 s');
  clock.turn(9_000);
  expect(connect(asked[0])).toBe(true);
  clock.turn(9_000);
  expect(connect(asked[1])).toBe(true);
  await Promise.all([first, second]);
  clock.turn(9_999);
  expect(clock.waiting).toBe(1);
  clock.turn(1);
  await rejected;
  expect(connect(asked[2])).toBe(false);
});

test('a program that is slow to start does not time out', async () => {
  const exchange = new StreamExchange(realWorld);
  const opened = exchange.open('n1', request, never, async ({ tunnelId }) => {
    exchange.accept(tunnelId, 'n1', () => {
      const [near, far] = duplexPair();
      const agent = new ChannelSocket(far);
      void agent.send(channel.output, Buffer.alloc(0));
      void agent.send(channel.output, Buffer.alloc(0));
      void agent.send(channel.status, Buffer.from('{"status":"Success"}'));
      void agent.send(channel.output, Buffer.from('hello'));
      return near;
    });
  });
  for await (const { bytes } of (await opened).messages) {
    expect(bytes.toString()).toBe('hello');
    break;
  }
});
