import { chmodSync, copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { berthProgram } from '../src/installation.ts';
import type { ServiceMachine } from '../src/service/install.ts';
import { ServiceFiles } from '../src/service/service-files.ts';
import { ServiceManager } from '../src/service/service-manager.ts';

/** A fake machine with its own directories and fake system programs. */
export class TestMachine implements AsyncDisposable {
  /** The installation refuses a data directory on tmpfs, which /tmp is on many distributions. */
  readonly directory: string = mkdtempSync('/var/tmp/berth-service-');
  readonly units: string = join(this.directory, 'units');
  readonly settings: string = join(this.directory, 'settings');
  readonly #formerPath = process.env['PATH'];

  constructor() {
    const programs = join(this.directory, 'bin');
    for (const made of [programs, this.units]) mkdirSync(made);
    process.env['PATH'] = `${programs}:${this.#formerPath}`;
    this.enter();
    copyFileSync(fileURLToPath(new URL('systemctl-stand-in.sh', import.meta.url)), join(programs, 'systemctl'));
  }

  /** Points the fake `systemctl` at this machine. */
  enter(): void {
    process.env['UNIT_DIRECTORY'] = this.units;
    process.env['UNIT_STATE'] = join(this.directory, 'running');
  }

  /** Installs a fake program that always prints `text`. */
  answers(program: string, text: string): void {
    const path = join(this.directory, 'bin', program);
    writeFileSync(path, `#!/bin/sh\ncat <<'END'\n${text}\nEND\n`);
    chmodSync(path, 0o755);
  }

  /** As the commands see it. */
  view({ hasSystemd = true }: { readonly hasSystemd?: boolean } = {}): ServiceMachine {
    const { directory, settings, units } = this;
    return {
      parentDirectories: [],
      agentDataDir: join(directory, 'agent'),
      setUpVolumes: async () => ({ outcome: 'unavailable', text: 'the machine has no loop devices' }),
      files: new ServiceFiles({ units, packagedUnits: join(directory, 'packaged'), settings }),
      manager: new ServiceManager(join(directory, hasSystemd ? 'units' : 'nowhere')),
      program: berthProgram,
      isRoot: true,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.enter();
    const { manager } = this.view();
    for (const role of ['server', 'agent'] as const) await manager.stop(role);
    process.env['PATH'] = this.#formerPath;
    rmSync(this.directory, { recursive: true, force: true });
  }
}
