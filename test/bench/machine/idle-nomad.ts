import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chown, writeFile } from 'node:fs/promises';
import { temporaryDirectory } from '@berth/testing';
import { run } from '../../system/support/command.ts';
import { idleUsage, processUsage } from './process-usage.ts';

const nobody = 65_534;

/** A server and client in one process, without the Docker driver and without anything that contacts another program. */
const configuration = `
bind_addr = "127.0.0.1"
disable_update_check = true
advertise { http = "127.0.0.1", rpc = "127.0.0.1", serf = "127.0.0.1" }
consul { auto_advertise = false, server_auto_join = false, client_auto_join = false }
server { enabled = true, bootstrap_expect = 1 }
client {
  enabled = true
  network_interface = "lo"
  cpu_total_compute = 2000
  options = {
    "driver.allowlist" = "raw_exec"
    "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean,consul,vault"
  }
}`;

/** Runs Nomad without privileges, in a network namespace that has only loopback. */
export async function idleNomad(program: string, seconds: number): Promise<string> {
  await using directory = await temporaryDirectory('nomad');
  const { path } = directory;
  await chown(path, nobody, nobody);
  await writeFile(`${path}/nomad.hcl`, configuration);
  const script = `ip link set lo up && exec setpriv --reuid ${nobody} --regid ${nobody} --clear-groups --pdeathsig KILL "$@" 2>&1`;
  const command = [program, 'agent', `-config=${path}/nomad.hcl`, `-data-dir=${path}/data`];
  const nomad = spawn('unshare', ['--net', 'sh', '-c', script, 'sh', ...command], {
    cwd: path,
    env: { PATH: process.env['PATH'] },
  });
  const closed = once(nomad, 'close');
  const log: Buffer[] = [];
  nomad.stdout.on('data', (chunk: Buffer) => log.push(chunk));
  try {
    const usage = await idleUsage(
      () => processUsage((commands) => run('bash', ['-c', commands]), `${nomad.pid}`),
      seconds,
    );
    if (!log.join('').includes('node registration complete')) throw new Error('its client has not registered');
    return usage;
  } catch (cause) {
    throw new Error(`Nomad could not be measured:\n${log.join('')}`, { cause });
  } finally {
    nomad.kill('SIGKILL');
    await closed;
  }
}
