import {
  type Container,
  digestsOf,
  hasDigest,
  type ImageInspection,
  imageNamespace,
  isSameRepository,
  type Pod,
  repositoryOf,
  shortImageName,
  withDigest,
} from '@berth/api';
import { behavesAsDocker, deployedDigests } from '@berth/api/stack';
import type { World } from '@berth/world';
import type { Engine, ImageRecord, RegistryCredentials } from '../engine/engine.ts';
import { EngineError } from '../engine/engine-error.ts';
import { registryNames } from '../engine/image-digest.ts';
import { type EventSink, type ImageProvider, PodStepError, type PreviousRuns } from '../pod-model/pod-ports.ts';
import type { SpecifiedContainer } from '../pod-model/pod-situation.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';
import { imageVolumesOf } from '../volume/image-volumes.ts';
import { findImageFor, type ImageOwner, ownerOfPod } from './image-ownership.ts';
import { ImagePulls } from './image-pulls.ts';
import type { PassedTags } from './passed-tags.ts';
import type { PrivateImages } from './private-images.ts';
import type { RecordedImages } from './recorded-images.ts';
import { credentialsIn, missingPullSecrets, registryCredentials } from './registry-credentials.ts';

const pullsAtOnce = 3;

export interface EngineImageProviderOptions {
  readonly engine: Engine;
  /** The registry for image references without one. */
  readonly defaultRegistry: string;
  readonly config: ConfigView;
  readonly events: EventSink;
  readonly world: World;
  readonly privateImages?: PrivateImages;
  readonly passedTags?: Pick<PassedTags, 'has' | 'set'>;
  readonly recorded?: Pick<RecordedImages, 'entryOf' | 'refresh'>;
  /** A pod may use a private image that is on the node only if it has credentials for it. */
  readonly verifiesCredentials?: boolean;
  readonly previous?: Pick<PreviousRuns, 'imageOf' | 'isOffline'> | undefined;
  /** Called for each image that a pod is going to use. */
  readonly onUse?: (imageId: string) => void;
}

/** `isPassed` is as in `InspectedImage`. */
export type ProvidedImage = ImageRecord & { readonly isPassed?: true };

interface WantedImage {
  readonly reference: string;
  readonly pullPolicy: string | undefined;
}

/** As in Compose, only the deploy of a stack pulls because of `pull_policy: always`. */
function wantedImage({ metadata }: Pod, { image = '', imagePullPolicy }: Container): WantedImage {
  const isPulledByDeploy = imagePullPolicy === 'Always' && behavesAsDocker(metadata);
  return { reference: image, pullPolicy: isPulledByDeploy ? 'IfNotPresent' : imagePullPolicy };
}

/** Provides images according to the pull policy. Any image on the host counts as present, regardless of its origin. */
export class EngineImageProvider implements ImageProvider {
  readonly #options: EngineImageProviderOptions;
  readonly #pulls: ImagePulls;

  constructor(options: EngineImageProviderOptions) {
    this.#options = options;
    this.#pulls = new ImagePulls({ ...options, pullsAtOnce });
  }

  async ensure(
    pod: Pod,
    container: SpecifiedContainer,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<void> {
    const { config, events } = this.#options;
    const missing = missingPullSecrets(pod, config);
    if (missing.length > 0) {
      // The kubelet's message.
      const message = `Unable to retrieve some image pull secrets (${missing.join(', ')}); attempting to pull the image may not succeed.`;
      events.emit(pod, {
        type: 'Warning',
        container: '',
        role: 'container',
        reason: 'FailedToRetrieveImagePullSecret',
        message,
      });
    }
    const isKept = (await this.keptImage(pod, container.spec)) !== undefined;
    const own =
      isKept || (await this.#ensureDeployed(pod, container, signal)) ? [] : [wantedImage(pod, container.spec)];
    for (const wanted of [...own, ...imageVolumesOf(pod, container.spec)])
      await this.#ensureImage(pod, container, wanted, signal);
  }

  /** After a start without a server, the ID of the container's last image if the node still has it. */
  async keptImage({ metadata: { uid = '' } }: Pod, container: Container): Promise<string | undefined> {
    const { engine, previous } = this.#options;
    const id = previous?.imageOf(uid, container);
    return id === undefined ? undefined : (await engine.inspectImage(id))?.id;
  }

  /**
   * The image to create a container from, if its name may mean another one. A restart skips `ensure`, but the record
   * may have changed.
   */
  async checkedImage(pod: Pod, container: Container): Promise<string | undefined> {
    const kept = await this.keptImage(pod, container);
    if (kept !== undefined) return kept;
    const owner = ownerOfPod(pod, this.#options.config);
    await this.#checkRecord(wantedImage(pod, container), owner);
    const deployed = await this.#findDeployed(pod, container);
    if (deployed === undefined) return undefined;
    return deployed.id === (await this.#find(container.image ?? '', owner))?.id ? undefined : deployed.reference;
  }

  /** The references by digest of the image that a stack's deploy found. An image that was loaded follows its record. */
  #deployedReferences({ metadata }: Pod, { image = '' }: Container): readonly string[] {
    if (imageNamespace(image) !== undefined || this.#options.recorded?.entryOf(image) !== undefined) return [];
    return deployedDigests(metadata, image).map((digest) => withDigest(repositoryOf(image), digest));
  }

  async #findDeployed(pod: Pod, container: Container): Promise<{ id: string; reference: string } | undefined> {
    const { config, defaultRegistry } = this.#options;
    for (const reference of this.#deployedReferences(pod, container)) {
      const found = await this.#find(reference, ownerOfPod(pod, config));
      const credentials = registryCredentials(pod, reference, defaultRegistry, config);
      if (found !== undefined && (await this.#hasCredentialsFor(found, credentials)))
        return { id: found.id, reference };
    }
    return undefined;
  }

  /** False if the image that the deploy found is unknown or cannot be had. The container then gets that of its tag. */
  async #ensureDeployed(pod: Pod, container: SpecifiedContainer, signal: AbortSignal): Promise<boolean> {
    const { image = '', imagePullPolicy } = container.spec;
    const present = await this.#findDeployed(pod, container.spec);
    const missing = imagePullPolicy === 'Never' ? [] : this.#deployedReferences(pod, container.spec);
    for (const reference of present === undefined ? missing : [present.reference])
      try {
        await this.#ensureImage(pod, container, { reference, pullPolicy: 'IfNotPresent' }, signal);
        if (present === undefined) await this.#notePull(image, reference);
        return true;
      } catch (error) {
        if (!(error instanceof PodStepError)) throw error;
      }
    return false;
  }

  /** Rejects while the node lacks the image that the cluster has recorded under this name. */
  async #checkRecord({ pullPolicy, reference: image }: WantedImage, owner: ImageOwner): Promise<void> {
    const { recorded } = this.#options;
    const isShared = imageNamespace(image) === undefined;
    const applies = isShared ? pullPolicy !== 'Always' : imageNamespace(image) === owner.namespace;
    const entry = applies ? recorded?.entryOf(image) : undefined;
    if (entry === undefined) return;
    const found = await this.#find(image, owner);
    if (found?.contentId === entry.contentId) return;
    void recorded?.refresh();
    // A registry may have a shared name too.
    if (isShared && (found ? registryNames(found).length > 0 : entry.state === 'Unavailable')) return;
    throw new PodStepError(
      entry.state === 'Unavailable' ? 'ErrImageNeverPull' : 'ContainerCreating',
      `Container image "${image}" is ${found ? 'outdated' : 'not present'} on this node: ${entry.message ?? 'waiting for a copy'}`,
    );
  }

  async #ensureImage(pod: Pod, container: SpecifiedContainer, wanted: WantedImage, signal: AbortSignal): Promise<void> {
    const { config, defaultRegistry, engine, events, onUse } = this.#options;
    const { name } = container.spec;
    const { reference: image, pullPolicy: imagePullPolicy = 'IfNotPresent' } = wanted;
    const credentials = registryCredentials(pod, image, defaultRegistry, config);
    const emit = (type: 'Normal' | 'Warning', reason: string, message: string) =>
      events.emit(pod, { type, container: name, role: container.role, reason, message });
    const isLoaded = imageNamespace(image) !== undefined;
    const owner = ownerOfPod(pod, config);
    await this.#checkRecord(wanted, owner);
    const mustPull = imagePullPolicy === 'Always' && !isLoaded && this.#options.previous?.isOffline !== true;
    const found = mustPull ? undefined : await this.#find(image, owner);
    if (found !== undefined && (isLoaded || (await this.#hasCredentialsFor(found, credentials)))) {
      onUse?.(found.id);
      emit('Normal', 'Pulled', `Container image "${image}" already present on machine`);
      return;
    }
    if (imagePullPolicy === 'Never' || isLoaded) {
      const message = isLoaded
        ? `Container image "${image}" has not been loaded onto this node for the namespace ${owner.namespace}`
        : `Container image "${image}" is not present with pull policy of Never`;
      emit('Warning', 'ErrImageNeverPull', message);
      throw new PodStepError('ErrImageNeverPull', message);
    }
    emit('Normal', 'Pulling', `Pulling image "${image}"`);
    const sinceMs = this.#options.world.clock.monotonicMs();
    try {
      await this.#pull(image, credentials, signal);
    } catch (error) {
      if (error instanceof EngineError && error.code === 'registry') {
        emit('Warning', 'Failed', `Failed to pull image "${image}": ${error.message}`);
        emit('Warning', 'Failed', 'Error: ErrImagePull');
        throw new PodStepError('ErrImagePull', error.message, { cause: error });
      }
      throw error;
    }
    const seconds = (this.#options.world.clock.monotonicMs() - sinceMs) / 1000;
    const { id = '', sizeBytes: size = 0 } = (await engine.inspectImage(image)) ?? {};
    onUse?.(id);
    emit(
      'Normal',
      'Pulled',
      `Successfully pulled image "${image}" in ${seconds.toFixed(3)}s. Image size: ${size} bytes.`,
    );
  }

  /** Finds a shared image for a deploy, before any pod needs it. Rejects with an `EngineError` when a pull fails. */
  async provide(
    { name, pull, pullSecrets }: ImageInspection,
    owner: ImageOwner,
    signal: AbortSignal,
  ): Promise<ProvidedImage | undefined> {
    const { defaultRegistry, engine, onUse, passedTags, recorded } = this.#options;
    const credentials = credentialsIn(pullSecrets, name, defaultRegistry);
    if (pull === 'resolve') return await this.#resolve(name, credentials);
    if (pull === 'base') return await this.#base(name, credentials, signal);
    // A loaded image follows its name, so only a pull of the name replaces it.
    const isTag = !hasDigest(name) && recorded?.entryOf(name) === undefined;
    if (pull === 'tag' || (pull === 'always' && isTag)) {
      const [reference = name] =
        pull === 'tag'
          ? []
          : await this.#resolve(name, credentials).then(
              ({ names }) => names,
              () => [],
            );
      if (reference !== name || pull === 'tag') {
        const image = await this.provide({ name: reference, pull: 'missing', pullSecrets }, owner, signal);
        await this.#notePull(withDigest(name, undefined), reference);
        return image;
      }
    }
    const found = pull === 'always' ? undefined : await findImageFor(engine, name, owner);
    const isUsable = found !== undefined && (await this.#hasCredentialsFor(found, credentials));
    if (!isUsable && pull === 'never') return undefined;
    if (!isUsable) await this.#pull(name, credentials, signal);
    const image = isUsable ? found : await findImageFor(engine, name, owner);
    if (!isUsable) onUse?.(image?.id ?? '');
    const isPassed = image !== undefined && isTag && pull !== 'always' && (await passedTags?.has(name, image.id));
    return isPassed ? { ...image, isPassed } : image;
  }

  /** The registry is asked even if the node has the image, because only it knows who may read the layers. */
  async #base(name: string, given: readonly RegistryCredentials[], signal: AbortSignal): Promise<ImageRecord> {
    const { engine, onUse, privateImages } = this.#options;
    // A public image is pulled without the login, so that it stays open to all pods.
    const open = given.length === 0 ? undefined : await this.#resolve(name, []).catch(() => undefined);
    const credentials = open === undefined ? given : [];
    const [reference = name] = (open ?? (await this.#resolve(name, credentials))).names;
    // An engine may find an image by its digest alone, for which another registry could vouch.
    const isNamed = (own: string) => isSameRepository(own, reference) && own.endsWith(`@${digestsOf([reference])}`);
    let image = await engine.inspectImage(reference);
    if (image?.names.some(isNamed) !== true) {
      if (credentials.length > 0) await privateImages?.guard(reference);
      await this.#pull(reference, credentials, signal);
      image = await engine.inspectImage(reference);
      if (image === undefined) throw new EngineError('registry', `${reference} was removed after its pull`);
      onUse?.(image.id);
    }
    return image;
  }

  /** The pull of a tag moves it, which is no request of a user. */
  async #pull(image: string, credentials: readonly RegistryCredentials[], signal: AbortSignal): Promise<void> {
    const { engine, passedTags } = this.#options;
    const idOfTag = async () => (passedTags && !hasDigest(image) ? (await engine.inspectImage(image))?.id : undefined);
    const before = await idOfTag();
    await this.#pulls.pull(image, credentials, signal);
    const after = await idOfTag();
    if (after !== before) await passedTags?.set(image, after);
  }

  /** After a pull by digest. All stacks share the tag, so it is set only if the node lacks it. */
  async #notePull(tag: string, reference: string): Promise<void> {
    const { engine, passedTags } = this.#options;
    const [named, pulled] = [await engine.inspectImage(tag), await engine.inspectImage(reference)];
    if (pulled === undefined || named?.id === pulled.id) return;
    await passedTags?.set(tag, (named ?? pulled).id);
    if (named === undefined) await engine.tagImage(reference, shortImageName(tag));
  }

  /** The record has only a name with the digest. Some registries refuse even public images to an expired login. */
  async #resolve(name: string, credentials: readonly RegistryCredentials[]): Promise<ImageRecord> {
    const { engine } = this.#options;
    let failure: unknown;
    for (const one of [...credentials, undefined])
      try {
        const digest = await engine.resolveImage?.(name, one);
        if (digest !== undefined)
          return { id: '', names: [withDigest(repositoryOf(name), digest)], sizeBytes: 0, user: '' };
      } catch (error) {
        failure ??= error;
      }
    throw failure ?? new EngineError('invalid', 'this engine cannot ask a registry');
  }

  async #hasCredentialsFor(image: ImageRecord, credentials: readonly RegistryCredentials[]): Promise<boolean> {
    const { privateImages, verifiesCredentials } = this.#options;
    const isChecked = verifiesCredentials === true || privateImages?.isGuarded(image) === true;
    return !isChecked || (await privateImages?.mayUse(image.id, credentials)) === true;
  }

  async #find(image: string, owner: ImageOwner): Promise<ImageRecord | undefined> {
    try {
      return await findImageFor(this.#options.engine, image, owner);
    } catch (error) {
      if (!(error instanceof EngineError) || error.code !== 'invalid') throw error;
      const message = `Failed to apply default image tag "${image}": ${error.message}`;
      throw new PodStepError('InvalidImageName', message, { cause: error });
    }
  }
}
