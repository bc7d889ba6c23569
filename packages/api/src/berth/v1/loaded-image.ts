import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { choice, int64, list, nested, text, texts, time } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface LoadedImageSpec {
  readonly image: string;
  readonly architecture: string;
  readonly contentId: string;
  readonly namespaceUid: string;
  readonly sizeBytes?: number;
  readonly loadedAtMs?: number;
}

export type ImageBackup = Readonly<Record<'backupUid' | 'namespace' | 'snapshot' | 'target', string>>;
type CopyFailure = Readonly<Record<'message' | 'node', string>>;

export interface ImageCopies {
  readonly nodes?: readonly string[];
  readonly outdatedNodes?: readonly string[];
  readonly failures?: readonly CopyFailure[];
  readonly backup?: ImageBackup;
}

export interface ImagePlacement {
  readonly state?: 'Copying' | 'Degraded' | 'Stored' | 'Unavailable' | 'Unused';
  readonly usedBy?: 'Revision' | 'Workload';
  readonly keptOn?: readonly string[];
  readonly pendingNodes?: readonly string[];
  readonly message?: string;
  readonly since?: string;
}

/** It has no status subresource, because an ID and its copies must change in one write. */
export interface LoadedImage extends ApiObject {
  readonly spec: LoadedImageSpec;
  readonly copies?: ImageCopies;
  readonly placement?: ImagePlacement;
}

const spec: Message<LoadedImageSpec> = message({
  name: 'berth.v1.LoadedImageSpec',
  description: 'The image that a name stands for on the nodes of one architecture.',
  fields: {
    image: required(
      text(1, 'The name that pods use: berth.local/NAMESPACE/NAME:TAG, or any other for a shared image.'),
    ),
    architecture: required(text(2, 'The architecture of the nodes.')),
    contentId: required(text(3, 'A hash of the layers and the configuration, which is the same in all image stores.')),
    namespaceUid: required(text(4, 'The UID of the namespace for which the image was loaded.')),
    sizeBytes: int64<number>(5, 'The size of the image.', { min: 0 }),
    loadedAtMs: int64<number>(6, 'When it was loaded, in milliseconds since the Unix epoch.', { min: 0 }),
  },
});

const failure: Message<CopyFailure> = message({
  name: 'berth.v1.ImageCopyFailure',
  description: 'The last failure to copy an image to a node.',
  fields: { node: required(text(1, 'The name of the node.')), message: required(text(2, 'The cause.')) },
});

const backup: Message<ImageBackup> = message({
  name: 'berth.v1.ImageBackup',
  description: 'The copy of an image in a backup.',
  fields: {
    target: required(text(1, 'The name of the BackupTarget.')),
    backupUid: required(text(2, 'The UID of the backup.')),
    namespace: required(text(3, 'The namespace that was backed up.')),
    snapshot: required(text(4, 'The ID of the restic snapshot.')),
  },
});

const copies: Message<ImageCopies> = message({
  name: 'berth.v1.ImageCopies',
  description: 'Where an image is.',
  fields: {
    nodes: texts(1, 'The nodes that had the image at their last report.'),
    outdatedNodes: texts(2, 'The nodes that have another image under its name.'),
    failures: list(3, 'The nodes that could not get the image, the latest last.', failure),
    backup: nested(4, 'The source of a restored image, until a node has it.', backup),
  },
});

const placement: Message<ImagePlacement> = message({
  name: 'berth.v1.ImagePlacement',
  description: 'Where an image must be.',
  fields: {
    state: choice(1, 'Degraded means that a copy has failed, or that the second copy is not complete.', {
      values: ['Unused', 'Stored', 'Copying', 'Degraded', 'Unavailable'],
    }),
    usedBy: choice(2, 'Revision means that only retained revisions and finished Jobs name the image.', {
      values: ['Workload', 'Revision'],
    }),
    keptOn: texts(3, 'The nodes whose image collection spares the image, even without a pod.'),
    pendingNodes: texts(4, 'The nodes to which the image is being copied.'),
    message: text(5, 'What is missing, and why.'),
    since: time(6, 'When the state last changed.'),
  },
});

const loadedImageMessage: Message<LoadedImage> = message({
  name: 'berth.v1.LoadedImage',
  description: 'The record of a loaded image. Those of shared images are in kube-system. The servers write it.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The name and the ID of the image.', spec)),
    copies: nested(3, 'Where the image is.', copies),
    placement: nested(4, 'Where the image must be.', placement),
  },
});

export const loadedImage: Kind<LoadedImage> = kind({
  group: 'berth.dev',
  version: 'v1',
  kind: 'LoadedImage',
  plural: 'loadedimages',
  singular: 'loadedimage',
  namespaced: true,
  message: loadedImageMessage,
  verbs: allVerbs,
  subresources: [],
  jsonOnly: true,
  nameError: checkDnsSubdomain,
  columns: [
    nameColumn,
    textColumn('Image', 'The name that pods use.', ({ spec }) => spec.image),
    textColumn('State', 'Whether the image has all its copies.', ({ placement }) => placement?.state ?? ''),
    textColumn('Nodes', 'The nodes that have it.', ({ copies }) => copies?.nodes?.join(',') ?? ''),
    ageColumn,
  ],
});
