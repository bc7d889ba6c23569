import { existsSync } from 'node:fs';
import { runProcess } from '@berth/world';
import { HostCommands } from '../../src/host/host-commands.ts';

let networkCount = 0;

/** Hosts in network namespaces, without a connection to this machine's network. */
export class PrivateNetwork implements AsyncDisposable {
  readonly #id = `net${process.pid}x${networkCount++}`;
  readonly #hosts: string[] = [];

  async add(...hosts: readonly string[]): Promise<void> {
    for (const host of hosts) {
      await runProcess('ip', ['netns', 'add', this.namespace(host)], { timeoutMs });
      this.#hosts.push(host);
      await this.shell(host, 'ip link set lo up');
      if (existsSync('/proc/sys/net/ipv6'))
        await this.shell(host, 'echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad');
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const host of this.#hosts) await runProcess('ip', ['netns', 'delete', this.namespace(host)], { timeoutMs });
  }

  namespace(host: string): string {
    return `${this.#id}-${host}`;
  }

  /** The first arguments of `nsenter`. */
  enter(host: string): readonly string[] {
    return [`--net=/run/netns/${this.namespace(host)}`, '--'];
  }

  async shell(host: string, script: string): Promise<string> {
    return (await runProcess('nsenter', [...this.enter(host), 'sh', '-ec', script], { timeoutMs })).trim();
  }

  /** Joins two hosts. The interface of each is named `to-OTHER`, and gets the addresses that follow its name. */
  async link(...ends: readonly [readonly string[], readonly string[]]): Promise<void> {
    const [[a = ''], [b = '']] = ends;
    await this.shell(a, `ip link add to-${b} type veth peer name to-${a} netns ${this.namespace(b)}`);
    for (const [host = '', ...addresses] of ends) {
      const device = `to-${host === a ? b : a}`;
      const lines = addresses.map((address) => `ip address add ${address} dev ${device}`);
      await this.shell(host, [`ip link set ${device} up`, ...lines].join('\n'));
    }
  }

  commands(host: string): HostCommands {
    const enter = this.enter(host);
    return new (class extends HostCommands {
      override run(program: string, args: readonly string[], input?: string): Promise<string> {
        return super.run('nsenter', [...enter, program, ...args], input);
      }
    })(undefined);
  }
}

const timeoutMs = 120_000;
