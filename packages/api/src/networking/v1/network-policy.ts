import { checkPortReference } from '../../core/v1/probe-validation.ts';
import type { FaultList } from '../../errors/fault-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, orNone, textColumn } from '../../kind/table-column.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { filled, required } from '../../schema/field.ts';
import { int32, intOrString, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-facts.ts';
import { type Draft, type Message, message } from '../../schema/message.ts';
import { cidr } from '../../schema/text-formats.ts';
import { printLabelRequirements } from '../../selector/label-requirement.ts';
import { labelSelectorTerms } from '../../selector/label-selector-match.ts';
import { ambiguityOfCidr, parseNetwork } from '../../text/ip-number.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface NetworkPolicyPort {
  readonly protocol?: string;
  readonly port?: number | string;
  readonly endPort?: number;
}

const networkPolicyPort: Message<NetworkPolicyPort> = message({
  name: 'networking.v1.NetworkPolicyPort',
  description: 'A port, or a range of ports, of the pods.',
  fields: {
    protocol: text(1, 'TCP, UDP or SCTP.', { keepZero: true, default: 'TCP', values: ['SCTP', 'TCP', 'UDP'] }),
    port: intOrString(2, 'Its number or name; every port when absent.', { keepZero: true }),
    endPort: int32(3, 'The last port of a range that begins with port.', { keepZero: true, min: 1, max: 65_535 }),
  },
  check: checkPort,
});

export interface IPBlock {
  readonly cidr: string;
  readonly except?: readonly string[];
}

const ipBlock: Message<IPBlock> = message({
  name: 'networking.v1.IPBlock',
  description: 'A range of addresses.',
  fields: {
    cidr: required(text(1, 'The range.', { format: cidr })),
    except: texts(2, 'Ranges within it that do not belong to it.', { ...atomicList, each: { format: cidr } }),
  },
  check: checkIpBlock,
  warn({ cidr: range, except = [] }, warnings) {
    warnings.addIf('cidr', ambiguityOfCidr(range));
    for (const [index, hole] of except.entries()) warnings.addIf(`except[${index}]`, ambiguityOfCidr(hole));
  },
});

export interface NetworkPolicyPeer {
  readonly podSelector?: LabelSelector;
  readonly namespaceSelector?: LabelSelector;
  readonly ipBlock?: IPBlock;
}

const networkPolicyPeer: Message<NetworkPolicyPeer> = message({
  name: 'networking.v1.NetworkPolicyPeer',
  description: 'Who is at the other end.',
  fields: {
    podSelector: nested(1, 'Pods with these labels.', labelSelector),
    namespaceSelector: nested(2, 'Pods of namespaces with these labels.', labelSelector),
    ipBlock: nested(3, 'Addresses.', ipBlock),
  },
  check: checkPeer,
});

export interface NetworkPolicyIngressRule {
  readonly ports?: readonly NetworkPolicyPort[];
  readonly from?: readonly NetworkPolicyPeer[];
}

const networkPolicyIngressRule: Message<NetworkPolicyIngressRule> = message({
  name: 'networking.v1.NetworkPolicyIngressRule',
  description: 'What may come in.',
  fields: {
    ports: list(1, 'On which ports; on all when empty.', networkPolicyPort, atomicList),
    from: list(2, 'From whom; from everybody when empty.', networkPolicyPeer, atomicList),
  },
});

export interface NetworkPolicyEgressRule {
  readonly ports?: readonly NetworkPolicyPort[];
  readonly to?: readonly NetworkPolicyPeer[];
}

const networkPolicyEgressRule: Message<NetworkPolicyEgressRule> = message({
  name: 'networking.v1.NetworkPolicyEgressRule',
  description: 'What may go out.',
  fields: {
    ports: list(1, 'To which ports; to all when empty.', networkPolicyPort, atomicList),
    to: list(2, 'To whom; to everybody when empty.', networkPolicyPeer, atomicList),
  },
});

export interface NetworkPolicySpec {
  readonly podSelector: LabelSelector;
  readonly ingress?: readonly NetworkPolicyIngressRule[];
  readonly egress?: readonly NetworkPolicyEgressRule[];
  readonly policyTypes?: readonly string[];
}

const networkPolicySpec: Message<NetworkPolicySpec> = message({
  name: 'networking.v1.NetworkPolicySpec',
  description: 'Who may talk to the selected pods, and to whom they may talk.',
  fields: {
    podSelector: filled(nested(1, 'The pods that it is about; all of the namespace when it is empty.', labelSelector)),
    ingress: list(2, 'What may come in.', networkPolicyIngressRule, atomicList),
    egress: list(3, 'What may go out.', networkPolicyEgressRule, atomicList),
    policyTypes: texts(4, 'Whether it is about what comes in, what goes out, or both.', {
      ...atomicList,
      each: { values: ['Egress', 'Ingress'] },
      itemsMax: 2,
    }),
  },
  fill: fillPolicyTypes,
});

export interface NetworkPolicy extends ApiObject {
  readonly spec?: NetworkPolicySpec;
}

const networkPolicyMessage: Message<NetworkPolicy> = message({
  name: 'networking.v1.NetworkPolicy',
  description: 'Limits the connections of pods.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'Who may talk to whom.', networkPolicySpec, { default: { podSelector: {} } }),
  },
});

function checkPort({ port, endPort }: NetworkPolicyPort, faults: FaultList): void {
  checkPortReference('port', port, faults);
  if (endPort === undefined) return;
  if (typeof port !== 'number') faults.invalid('endPort', endPort, 'may only be specified when `port` is a number');
  else if (endPort < port) faults.invalid('endPort', endPort, 'must be greater than or equal to `port`');
}

function checkIpBlock({ cidr: range, except = [] }: IPBlock, faults: FaultList): void {
  const outer = parseNetwork(range);
  if (outer === undefined) return;
  const hostBits = BigInt(outer.bits - outer.prefix);
  for (const [index, hole] of except.entries()) {
    const inner = parseNetwork(hole);
    if (inner === undefined) continue;
    const isInside =
      inner.bits === outer.bits && inner.prefix > outer.prefix && inner.value >> hostBits === outer.value >> hostBits;
    if (!isInside) faults.invalid(`except[${index}]`, hole, 'must be a strict subset of `cidr`');
  }
}

function checkPeer({ ipBlock, namespaceSelector, podSelector }: NetworkPolicyPeer, faults: FaultList): void {
  const selects = podSelector !== undefined || namespaceSelector !== undefined;
  if (!selects && ipBlock === undefined) faults.required('', 'must specify a peer');
  if (selects && ipBlock !== undefined) faults.forbidden('', 'may not specify both ipBlock and another peer');
}

function fillPolicyTypes(spec: Draft<NetworkPolicySpec>): void {
  if ((spec.policyTypes?.length ?? 0) > 0) return;
  spec.policyTypes = (spec.egress?.length ?? 0) > 0 ? ['Ingress', 'Egress'] : ['Ingress'];
}

export const networkPolicy: Kind<NetworkPolicy> = kind({
  group: 'networking.k8s.io',
  version: 'v1',
  kind: 'NetworkPolicy',
  plural: 'networkpolicies',
  singular: 'networkpolicy',
  shortNames: ['netpol'],
  categories: [],
  namespaced: true,
  message: networkPolicyMessage,
  verbs: allVerbs,
  subresources: [],
  nameFault: checkDnsSubdomain,
  unheeded: 'connections are not limited yet',
  specChanged: specDiffers,
  columns: [
    nameColumn,
    textColumn('Pod-Selector', 'The pods that it is about.', ({ spec }) =>
      orNone(printLabelRequirements(labelSelectorTerms(spec?.podSelector ?? {}))),
    ),
    ageColumn,
  ],
  selectableFields: {},
});
