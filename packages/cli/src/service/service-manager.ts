import { existsSync } from 'node:fs';
import { run } from '../machine/machine-command.ts';
import { type ServiceRole, unitName } from './service-files.ts';

/** Controls systemd through `systemctl`. */
export class ServiceManager {
  /** A directory that exists only if systemd is the init system. */
  readonly #markerDirectory: string;

  constructor(markerDirectory = '/run/systemd/system') {
    this.#markerDirectory = markerDirectory;
  }

  get isAvailable(): boolean {
    return existsSync(this.#markerDirectory);
  }

  /** Enables the service and starts or restarts it with its current unit and flags. */
  async start(role: ServiceRole): Promise<void> {
    await run('systemctl', 'daemon-reload');
    await run('systemctl', 'enable', unitName(role));
    await run('systemctl', 'restart', unitName(role));
  }

  /** Stops and disables the service, if it exists. */
  async stop(role: ServiceRole): Promise<void> {
    if (await this.isKnown(role)) await run('systemctl', 'disable', '--now', unitName(role));
  }

  async reload(): Promise<void> {
    await run('systemctl', 'daemon-reload');
  }

  async isRunning(role: ServiceRole): Promise<boolean> {
    return await run('systemctl', 'is-active', unitName(role)).then(
      () => true,
      () => false,
    );
  }

  async isKnown(role: ServiceRole): Promise<boolean> {
    return await run('systemctl', 'cat', unitName(role)).then(
      () => true,
      () => false,
    );
  }

  /** The last lines that the service wrote. */
  async logTail(role: ServiceRole): Promise<string> {
    return await run('journalctl', '--unit', unitName(role), '--lines', '15', '--output', 'cat', '--no-pager').catch(
      () => '',
    );
  }
}
