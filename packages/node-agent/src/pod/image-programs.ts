import { posix } from 'node:path';
import type { DatabaseKind } from '@berth/api/databases';
import { scopeLabels } from '../pod-model/container-identity.ts';
import type { PodPorts } from '../pod-model/pod-ports.ts';
import { expectedServer, type Instance, type OpenServer } from '../pod-plan/second-instance.ts';

const usualPath = ['/usr/bin', '/usr/sbin', '/usr/local/bin'];
/** The number of images whose programs are remembered. At the limit, all are inspected again. */
const imagesMax = 256;

/** What images show of the database servers that their containers can start. */
export class ImagePrograms {
  readonly #ports: Pick<PodPorts, 'engine' | 'scope'>;
  readonly #found = new Map<string, boolean>();

  constructor(ports: Pick<PodPorts, 'engine' | 'scope'>) {
    this.#ports = ports;
  }

  /** The server that the container announces, also by the default command of an image of any name. */
  async expectedServer(instance: Instance, reference: string): Promise<OpenServer | undefined> {
    const named = expectedServer(instance);
    if (named !== undefined || instance.spec.command !== undefined) return named;
    const { arguments: given = [], entrypoint: command = [] } =
      (await this.#ports.engine.inspectImage(reference)) ?? {};
    const server = expectedServer({
      ...instance,
      spec: { ...instance.spec, command, args: instance.spec.args ?? given },
    });
    return server && { ...server, instance };
  }

  /** An image that is gone counts as having the program. */
  async has(reference: string, { launchers, name, programs }: DatabaseKind): Promise<boolean> {
    const { engine, scope } = this.#ports;
    const image = await engine.inspectImage(reference);
    if (image === undefined) return true;
    const key = `${image.id} ${name}`;
    const known = this.#found.get(key);
    if (known !== undefined) return known;
    const own = image.environment?.find((each) => each.startsWith('PATH='))?.slice('PATH='.length);
    const directories = new Set([...(own?.split(':').toReversed() ?? []), ...usualPath]);
    const paths = [...programs, ...launchers].flatMap((file) =>
      [...directories].map((each) => posix.join('/', each, file)),
    );
    const found = await engine.imageHasFile(reference, paths, scopeLabels(scope));
    if (this.#found.size === imagesMax) this.#found.clear();
    this.#found.set(key, found);
    return found;
  }
}
