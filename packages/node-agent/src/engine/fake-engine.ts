import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { World } from '@berth/world';
import type { ContainerRecord, ContainerRunState } from './container-record.ts';
import type { ContainerLimits, ContainerSpec } from './container-spec.ts';
import type {
  AttachRequest,
  Engine,
  EngineEvent,
  EngineInfo,
  EngineWatcher,
  ExecRequest,
  ExecResult,
  ImageContent,
  ImageRecord,
  LiveProcess,
  LogChunk,
  LogRequest,
  OpenExecRequest,
  RegistryCredentials,
} from './engine.ts';
import { EngineError } from './engine-error.ts';
import type { FakeProgram } from './fake-process.ts';
import { finishedProcess } from './finished-process.ts';

export interface FakeEngineOptions {
  readonly world: World;
  /** Images that are present from the start. */
  readonly images?: Readonly<Record<string, FakeProgram>>;
  /** Images that can be pulled. */
  readonly registry?: Readonly<Record<string, FakeProgram>>;
  /** How long each call takes; 0 = it is done before its promise resolves. */
  readonly latencyMs?: number;
}

interface FakeContainer {
  readonly spec: ContainerSpec;
  record: ContainerRecord;
  timer: Disposable | undefined;
}

/** An in-memory engine for tests and the simulation. It is deterministic if its `World` is. */
export class FakeEngine implements Engine {
  readonly #world: World;
  readonly #latencyMs: number;
  readonly #images: Map<string, FakeProgram>;
  readonly #registry: ReadonlyMap<string, FakeProgram>;
  readonly #containers = new Map<string, FakeContainer>();
  readonly #watchers = new Set<(event: EngineEvent) => void>();
  readonly #failures = new Map<string, EngineError>();
  #made = 0;
  /** Every mutating call in order, e.g. `create web/0`, `start web/0`. */
  readonly calls: string[] = [];

  constructor(options: FakeEngineOptions) {
    this.#world = options.world;
    this.#latencyMs = options.latencyMs ?? 0;
    this.#images = new Map(Object.entries(options.images ?? {}));
    this.#registry = new Map(Object.entries(options.registry ?? {}));
  }

  /** The next call of this method rejects. */
  failNext(method: keyof Engine, error: EngineError): void {
    this.#failures.set(method, error);
  }

  addImage(reference: string, program: FakeProgram): void {
    this.#images.set(reference, program);
  }

  /** Simulates that the container exits or is killed by the kernel. */
  end(containerId: string, exitCode: number, options: { readonly oomKilled?: boolean } = {}): void {
    const container = this.#containers.get(containerId);
    if (container?.record.state.kind !== 'running') return;
    container.timer?.[Symbol.dispose]();
    const { startedAtMs } = container.record.state;
    const oomKilled = options.oomKilled === true;
    const exit = { finishedAtMs: this.#now(), exitCode, oomKilled, startError: '' };
    this.#setState(container, { kind: 'exited', startedAtMs, ...exit });
    this.#emit(container, 'died', exitCode);
  }

  /** Simulates an external `docker rm -f`. */
  vanish(containerId: string): void {
    const container = this.#containers.get(containerId);
    if (container === undefined) return;
    this.end(containerId, 137);
    this.#containers.delete(containerId);
    this.#emit(container, 'removed');
  }

  /** Simulates an external `docker restart` that takes `pauseMs`. */
  restart(containerId: string, pauseMs: number): void {
    const container = this.#containers.get(containerId);
    if (container?.record.state.kind !== 'running') return;
    this.end(containerId, 137);
    this.#emit(container, 'stopped');
    container.timer = this.#world.timers.after(pauseMs, () => this.startAgain(containerId));
  }

  /** Simulates an external start or restart that is too fast for the agent to see the container stopped. */
  startAgain(containerId: string): void {
    const container = this.#containers.get(containerId);
    if (container === undefined || container.record.state.kind === 'created') return;
    container.timer?.[Symbol.dispose]();
    this.#setState(container, { kind: 'running', pid: 2000 + this.#made, startedAtMs: this.#now() });
    this.#emit(container, 'started');
  }

  /** Simulates an external `docker image prune -a`. */
  pruneImage(reference: string): void {
    const isUsed = [...this.#containers.values()].some(({ record }) => record.image === reference);
    if (!isUsed) this.#images.delete(reference);
  }

  /** All containers, without the latency of a call. */
  get records(): readonly ContainerRecord[] {
    return [...this.#containers.values()].map(({ record }) => record);
  }

  specOf(containerId: string): ContainerSpec | undefined {
    return this.#containers.get(containerId)?.spec;
  }

  async info(): Promise<EngineInfo> {
    await this.#begin('info');
    return {
      name: 'fake',
      version: '1',
      engineId: 'fake',
      architecture: 'amd64',
      operatingSystem: 'Simulated Linux',
      kernelVersion: '6.0',
      cpus: 8,
      memoryBytes: 16 * 2 ** 30,
      rootDirectory: '/',
      defaultRegistry: 'registry.example',
      cgroupDriver: 'cgroupfs',
      runtimes: ['fake'],
      hasSystemContainerdStore: false,
      securityFeatures: [],
      unenforced: [],
      hasCdi: false,
      hindrances: [],
    };
  }

  async list(labels: Readonly<Record<string, string>>): Promise<readonly ContainerRecord[]> {
    await this.#begin('list');
    const wanted = Object.entries(labels);
    return this.records.filter((record) => wanted.every(([key, value]) => record.labels[key] === value));
  }

  async inspect(containerId: string): Promise<ContainerRecord> {
    await this.#begin('inspect');
    return this.#container(containerId).record;
  }

  async writtenBytes(containerId: string): Promise<number> {
    await this.#begin('writtenBytes');
    this.#container(containerId);
    return 0;
  }

  async create(spec: ContainerSpec): Promise<string> {
    await this.#begin('create');
    if (!this.#images.has(spec.image)) throw new EngineError('not-found', `No such image: ${spec.image}`);
    const taken = [...this.#containers.values()].some(({ record }) => record.name === spec.name);
    if (taken) throw new EngineError('conflict', `The container name "/${spec.name}" is already in use`);
    this.#made += 1;
    const record: ContainerRecord = {
      id: this.#made.toString(16).padStart(64, '0'),
      name: spec.name,
      labels: spec.labels,
      image: spec.image,
      imageId: imageIdOf(spec.image),
      createdAtMs: this.#now(),
      stopSignal: spec.stopSignal ?? 'SIGTERM',
      limits: spec.resources,
      state: { kind: 'created' },
    };
    this.#containers.set(record.id, { spec, record, timer: undefined });
    this.#logCall('create', record);
    return record.id;
  }

  async start(containerId: string): Promise<void> {
    await this.#begin('start');
    const container = this.#container(containerId);
    if (container.record.state.kind === 'running') return;
    const program = this.#images.get(container.record.image) ?? {};
    this.#logCall('start', container.record);
    if (program.startError !== undefined) {
      const { startError } = program;
      this.#setState(container, {
        kind: 'exited',
        finishedAtMs: this.#now(),
        exitCode: 127,
        oomKilled: false,
        startError,
      });
      throw new EngineError('start-failed', startError);
    }
    this.#setState(container, { kind: 'running', pid: 1000 + this.#made, startedAtMs: this.#now() });
    this.#emit(container, 'started');
    if (program.endsAfterMs === undefined) return;
    const { endsAfterMs, exitCode = 0 } = program;
    container.timer = this.#world.timers.after(endsAfterMs, () => this.end(containerId, exitCode));
  }

  async rename(containerId: string, name: string): Promise<void> {
    await this.#begin('rename');
    const container = this.#container(containerId);
    container.record = { ...container.record, name };
  }

  async resize(containerId: string, limits: ContainerLimits): Promise<void> {
    await this.#begin('resize');
    const container = this.#container(containerId);
    this.#logCall('resize', container.record);
    container.record = { ...container.record, limits };
  }

  async signal(containerId: string, signal: string): Promise<void> {
    await this.#begin('signal');
    const container = this.#containers.get(containerId);
    if (container?.record.state.kind !== 'running') return;
    this.#logCall(`signal ${signal}`, container.record);
    this.#emit(container, 'signalled');
    const program = this.#images.get(container.record.image) ?? {};
    if (signal === 'SIGKILL') this.end(containerId, 137);
    else if (program.ignoresSignals !== true) this.end(containerId, 143);
  }

  async isPaused(): Promise<boolean> {
    return false;
  }

  async unpause(): Promise<void> {
    throw new EngineError('conflict', 'the container is not paused');
  }

  async remove(containerId: string): Promise<void> {
    await this.#begin('remove');
    const container = this.#containers.get(containerId);
    if (container === undefined) return;
    this.#logCall('remove', container.record);
    this.end(containerId, 137);
    this.#containers.delete(containerId);
    this.#emit(container, 'removed');
  }

  async exec(containerId: string, request: ExecRequest): Promise<ExecResult> {
    await this.#begin('exec');
    request.onStart?.();
    const { image } = this.#container(containerId).record;
    return this.#images.get(image)?.exec?.(request.command) ?? { kind: 'exited', exitCode: 0, output: '' };
  }

  async openExec(containerId: string, request: OpenExecRequest): Promise<LiveProcess> {
    const result = await this.exec(containerId, { ...request, timeoutMs: 0, outputBytesMax: 0 });
    return finishedProcess(result.output, result.kind === 'exited' ? result.exitCode : 137);
  }

  async attach(containerId: string, _request: AttachRequest): Promise<LiveProcess> {
    await this.#begin('attach');
    return finishedProcess(this.#images.get(this.#container(containerId).record.image)?.output ?? '', undefined);
  }

  async *logs(containerId: string, _request: LogRequest, _signal: AbortSignal): AsyncGenerator<LogChunk> {
    await this.#begin('logs');
    const { image } = this.#container(containerId).record;
    const { output } = this.#images.get(image) ?? {};
    if (output !== undefined) yield { stream: 'stdout', bytes: new TextEncoder().encode(output) };
  }

  async logFile(): Promise<undefined> {}

  async inspectImage(reference: string): Promise<ImageRecord | undefined> {
    await this.#begin('inspectImage');
    const name = this.#nameOf(reference);
    return name === undefined ? undefined : imageRecord(name);
  }

  async pullImage(reference: string, _credentials: RegistryCredentials | undefined): Promise<void> {
    await this.#begin('pullImage');
    this.calls.push(`pull ${reference}`);
    const program = this.#registry.get(reference);
    if (program === undefined)
      throw new EngineError('registry', `manifest for ${reference} not found: manifest unknown`);
    this.#images.set(reference, program);
  }

  async listImages(): Promise<readonly ImageRecord[]> {
    await this.#begin('listImages');
    return [...this.#images.keys()].map(imageRecord);
  }

  async removeImage(imageId: string): Promise<'removed' | 'in-use' | 'missing'> {
    await this.#begin('removeImage');
    const reference = this.#nameOf(imageId);
    if (reference === undefined) return 'missing';
    if ([...this.#containers.values()].some(({ record }) => record.imageId === imageId)) return 'in-use';
    this.#images.delete(reference);
    this.calls.push(`remove image ${reference}`);
    return 'removed';
  }

  async imageFiles(): Promise<AsyncIterable<Uint8Array> | undefined> {
    await this.#begin('imageFiles');
    return undefined;
  }

  async imageHasFile(reference: string, paths: readonly string[]): Promise<boolean> {
    await this.#begin('imageHasFile');
    return paths.some((path) => this.#images.get(this.#nameOf(reference) ?? '')?.files?.includes(path));
  }

  #nameOf(reference: string): string | undefined {
    return this.#images.has(reference) ? reference : this.#images.keys().find((name) => imageIdOf(name) === reference);
  }

  /** Reads only the first name of each image in the archive's manifest. */
  saveImage(_imageId: string): Promise<Readable> {
    return Promise.reject(new EngineError('failed', 'the images of this engine have no content'));
  }

  async loadImages(archive: Readable): Promise<void> {
    await this.#begin('loadImages');
    for (const [name] of (await text(archive)).matchAll(/(?<="RepoTags":\[")[^"]+/g)) this.#images.set(name, {});
  }

  async tagImage(reference: string, name: string): Promise<void> {
    await this.#begin('tagImage');
    this.#images.set(name, this.#images.get(reference) ?? {});
  }

  async containerFiles(): Promise<AsyncIterable<Uint8Array> | undefined> {
    await this.#begin('containerFiles');
    return undefined;
  }

  async importImage(_archive: Uint8Array | Readable, reference: string, _content: ImageContent): Promise<void> {
    await this.#begin('importImage');
    this.#images.set(reference, {});
  }

  async watch(labels: Readonly<Record<string, string>>, watcher: EngineWatcher, signal: AbortSignal): Promise<void> {
    const wanted = Object.entries(labels);
    const pass = (event: EngineEvent) => {
      if (wanted.every(([key, value]) => event.labels[key] === value)) watcher.event(event);
    };
    this.#watchers.add(pass);
    watcher.opened();
    await new Promise<void>((resolve) => {
      if (signal.aborted) resolve();
      else signal.addEventListener('abort', () => resolve(), { once: true });
    });
    this.#watchers.delete(pass);
  }

  async #begin(method: keyof Engine): Promise<void> {
    if (this.#latencyMs > 0) await this.#world.timers.sleep(this.#latencyMs);
    const failure = this.#failures.get(method);
    this.#failures.delete(method);
    if (failure !== undefined) throw failure;
  }

  #container(containerId: string): FakeContainer {
    const container = this.#containers.get(containerId);
    if (container === undefined) throw new EngineError('not-found', `No such container: ${containerId}`);
    return container;
  }

  #setState(container: FakeContainer, state: ContainerRunState): void {
    container.record = { ...container.record, state };
  }

  #emit(container: FakeContainer, kind: EngineEvent['kind'], exitCode?: number): void {
    const { id: containerId, labels } = container.record;
    const event = { kind, containerId, labels, atMs: this.#now(), ...(exitCode === undefined ? {} : { exitCode }) };
    for (const pass of this.#watchers) pass(event);
  }

  #logCall(what: string, record: ContainerRecord): void {
    const name = record.labels['berth.dev/container'] ?? record.labels['berth.dev/role'] ?? record.name;
    this.calls.push(`${what} ${name}/${record.labels['berth.dev/attempt'] ?? ''}`);
  }

  #now(): number {
    return this.#world.clock.wallMs();
  }
}

const imageIdOf = (name: string): string => `sha256:${Buffer.from(name).toString('hex').padEnd(64, '0').slice(0, 64)}`;
const imageRecord = (name: string): ImageRecord => ({ id: imageIdOf(name), names: [name], sizeBytes: 1000, user: '' });
