import { PassThrough, Readable } from 'node:stream';
import { expect, test } from 'vitest';
import type { ApiClient } from '../src/client/api-client.ts';
import { type LogsOptions, logs } from '../src/commands/logs.ts';
import type { Terminal } from '../src/terminal/terminal.ts';

const pod = {
  metadata: { name: 'web' },
  spec: {
    containers: [{ name: 'a' }, { name: 'b' }],
    initContainers: [{ name: 'first' }],
    ephemeralContainers: [{ name: 'debug' }],
  },
};

test.each<[LogsOptions, readonly object[]]>([
  [{}, [{ container: 'a' }]],
  [{ container: 'b' }, [{ container: 'b' }]],
  [{ allContainers: true }, ['first', 'a', 'b', 'debug'].map((container) => ({ container }))],
  [{ follow: true }, [{ container: 'a', follow: true }]],
  [{ previous: true }, [{ container: 'a', previous: true }]],
  [{ timestamps: true }, [{ container: 'a', timestamps: true }]],
  [{ since: 60 }, [{ container: 'a', sinceSeconds: 60 }]],
  [{ tail: 0 }, [{ container: 'a', tailLines: 0 }]],
  [{ selector: 'app' }, [{ container: 'a', tailLines: 10 }]],
  [{ selector: 'app', tail: 0 }, [{ container: 'a', tailLines: 0 }]],
])('logs with %j asks the server for %j', async (options, wanted) => {
  const asked: object[] = [];
  const client = {
    namespace: 'default',
    json: async ({ path }: { readonly path: string }) =>
      path.startsWith('/berth/')
        ? { items: [], omitted: 0, unreachable: [] }
        : path.endsWith('/pods')
          ? { items: [pod] }
          : pod,
    open: async ({ query }: { readonly query: object }) => {
      asked.push(query);
      return Readable.from([]);
    },
  } as unknown as ApiClient;
  const terminal = { output: new PassThrough() } as unknown as Terminal;
  await logs(client, terminal, options.selector === undefined ? 'web' : undefined, options);
  expect(asked).toEqual(wanted);
});
