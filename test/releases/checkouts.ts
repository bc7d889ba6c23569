import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { resources } from '@berth/api';
import { variablesOf } from '@berth/stack';
import { onTestFinished, vi } from 'vitest';
import { deployCheckout } from '../../packages/cli/src/stack/checkout-deploy.ts';
import type { StackContext } from '../../packages/cli/src/stack/stack-context.ts';
import { StackUser } from './stack-user.ts';

type Files = Readonly<Record<string, string | object>>;
type Flags = Partial<Parameters<typeof deployCheckout>[1]>;

/** A team that deploys one stack from several directories. The commands run in the directory that was entered last. */
export class Checkouts {
  readonly user: StackUser;
  readonly #directory = mkdtempDisposableSync(join(tmpdir(), 'berth-checkouts-'));

  static async open(): Promise<Checkouts> {
    return new Checkouts(await StackUser.open());
  }

  private constructor(user: StackUser) {
    this.user = user;
    const first = process.cwd();
    onTestFinished(() => {
      process.chdir(first);
      vi.unstubAllEnvs();
      this.#directory.remove();
    });
  }

  /** Writes the files into the directory. An object is written as JSON. */
  enter(name: string, files: Files = {}): void {
    const directory = join(this.#directory.path, name);
    mkdirSync(directory, { recursive: true });
    process.chdir(directory);
    for (const [path, content] of Object.entries(files)) {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
    }
  }

  git(...args: readonly string[]): void {
    const options = ['user.name=test', 'user.email=test@example.com', 'commit.gpgsign=false'];
    execFileSync('git', [...options.flatMap((each) => ['-c', each]), ...args], { stdio: 'ignore' });
  }

  /** With an answer, the deploy has a terminal on which the user types it. */
  async deploy(flags: Flags = {}, answer?: string, user?: string): Promise<number> {
    const client = user && this.user.cluster.contextOf({ user }).client;
    const context = { ...this.user.context, ...(client && { client }) };
    this.user.reset();
    const options = { dryRun: false, push: false, registryAuth: false, timeoutSeconds: 90, wait: true, yes: false };
    if (answer === undefined) return await deployCheckout(context, { ...options, ...flags });
    return await this.answering(answer, ({ terminal }) =>
      deployCheckout({ ...context, terminal }, { ...options, ...flags }),
    );
  }

  async answering(answer: string, command: (context: StackContext) => Promise<number>): Promise<number> {
    const { context } = this.user;
    const keys = Object.assign(new PassThrough(), { isTTY: true });
    keys.write(`${answer}\n`);
    using _input = vi.spyOn(process, 'stdin', 'get').mockReturnValue(keys as never);
    using _output = vi.spyOn(process, 'stdout', 'get').mockReturnValue(new PassThrough() as never);
    return await command({ ...context, terminal: { ...context.terminal, isInteractive: true } });
  }

  variablesOf(service: string): Readonly<Record<string, string | undefined>> {
    const [container] = this.user.cluster.get(resources.deployments, service)?.spec.template.spec?.containers ?? [];
    const variables = container ? variablesOf(container, this.user.cluster.list(resources.secrets)) : [];
    return Object.fromEntries([...variables].map(([name, { value }]) => [name, value]));
  }

  get hosts(): readonly (string | undefined)[] {
    return this.user.cluster
      .list(resources.ingresses)
      .flatMap(({ spec }) => (spec?.rules ?? []).map(({ host }) => host));
  }
}

const server = { restart: 'always', environment: { PASSWORD: '$PASSWORD' } };

/** The usual files of a repository: production has a host name, and development opens the database's port. */
export const blogFiles: Files = {
  'compose.yaml': { services: { web: { ...server, image: 'web:1' }, db: { ...server, image: 'db:1' } } },
  'compose.override.yaml': { services: { db: { ports: ['3306:3306'] } } },
  'compose.prod.yaml': { services: { web: { 'x-berth-host': { host: 'blog.test', port: 80 } } } },
  '.env': 'PASSWORD=development\n',
  'prod.env': 'PASSWORD=hunter2\n',
};

export const production = { composeFile: ['compose.yaml', 'compose.prod.yaml'], envFile: ['prod.env'] } as const;

export const piped = (bytes: string | Uint8Array): Readable => Readable.from([Buffer.from(bytes)]);

/** A service that keeps running. */
export const serverWith = (more: object): object => ({ image: 'web:1', restart: 'always', ...more });
