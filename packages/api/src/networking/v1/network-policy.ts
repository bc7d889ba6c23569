import { checkPortReference } from '../../core/v1/probe-validation.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, orNone, textColumn } from '../../kind/table-column.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { filled, required } from '../../schema/field.ts';
import { int32, intOrString, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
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
  description: 'A port or port range to allow.',
  fields: {
    protocol: text(1, 'TCP, UDP or SCTP.', { keepZero: true, default: 'TCP', values: ['SCTP', 'TCP', 'UDP'] }),
    port: intOrString(2, 'The port number or name. If absent, all ports match.', { keepZero: true }),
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
  description: 'A range of IP addresses.',
  fields: {
    cidr: required(text(1, 'The range in CIDR notation.', { format: cidr })),
    except: texts(2, 'Subranges to exclude.', { ...atomicList, each: { format: cidr } }),
  },
  check: checkIpBlock,
  warn({ cidr: range, except = [] }, warnings) {
    warnings.addIf('cidr', ambiguityOfCidr(range));
    for (const [index, excluded] of except.entries()) warnings.addIf(`except[${index}]`, ambiguityOfCidr(excluded));
  },
});

export interface NetworkPolicyPeer {
  readonly podSelector?: LabelSelector;
  readonly namespaceSelector?: LabelSelector;
  readonly ipBlock?: IPBlock;
}

const networkPolicyPeer: Message<NetworkPolicyPeer> = message({
  name: 'networking.v1.NetworkPolicyPeer',
  description: 'The source or destination of allowed traffic.',
  fields: {
    podSelector: nested(1, 'Pods with these labels.', labelSelector),
    namespaceSelector: nested(2, 'Pods in namespaces with these labels.', labelSelector),
    ipBlock: nested(3, 'A range of IP addresses.', ipBlock),
  },
  check: checkPeer,
});

export interface NetworkPolicyIngressRule {
  readonly ports?: readonly NetworkPolicyPort[];
  readonly from?: readonly NetworkPolicyPeer[];
}

const networkPolicyIngressRule: Message<NetworkPolicyIngressRule> = message({
  name: 'networking.v1.NetworkPolicyIngressRule',
  description: 'A rule that allows incoming traffic.',
  fields: {
    ports: list(1, 'The allowed ports. Empty allows all.', networkPolicyPort, atomicList),
    from: list(2, 'The allowed sources. Empty allows all.', networkPolicyPeer, atomicList),
  },
});

export interface NetworkPolicyEgressRule {
  readonly ports?: readonly NetworkPolicyPort[];
  readonly to?: readonly NetworkPolicyPeer[];
}

const networkPolicyEgressRule: Message<NetworkPolicyEgressRule> = message({
  name: 'networking.v1.NetworkPolicyEgressRule',
  description: 'A rule that allows outgoing traffic.',
  fields: {
    ports: list(1, 'The allowed destination ports. Empty allows all.', networkPolicyPort, atomicList),
    to: list(2, 'The allowed destinations. Empty allows all.', networkPolicyPeer, atomicList),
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
  description: 'The traffic that is allowed to and from the selected pods.',
  fields: {
    podSelector: filled(nested(1, 'Selects the pods. Empty selects all pods in the namespace.', labelSelector)),
    ingress: list(2, 'Rules for incoming traffic.', networkPolicyIngressRule, atomicList),
    egress: list(3, 'Rules for outgoing traffic.', networkPolicyEgressRule, atomicList),
    policyTypes: texts(4, 'The directions that the policy restricts: Ingress, Egress or both.', {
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
  description: 'Restricts the network traffic of pods.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The allowed traffic.', networkPolicySpec, { default: { podSelector: {} } }),
  },
});

function checkPort({ port, endPort }: NetworkPolicyPort, errors: FieldErrorList): void {
  checkPortReference('port', port, errors);
  if (endPort === undefined) return;
  if (typeof port !== 'number') errors.invalid('endPort', endPort, 'may only be specified when `port` is a number');
  else if (endPort < port) errors.invalid('endPort', endPort, 'must be greater than or equal to `port`');
}

function checkIpBlock({ cidr: range, except = [] }: IPBlock, errors: FieldErrorList): void {
  const outer = parseNetwork(range);
  if (outer === undefined) return;
  const hostBits = BigInt(outer.bits - outer.prefix);
  for (const [index, excluded] of except.entries()) {
    const inner = parseNetwork(excluded);
    if (inner === undefined) continue;
    const isInside =
      inner.bits === outer.bits && inner.prefix > outer.prefix && inner.value >> hostBits === outer.value >> hostBits;
    if (!isInside) errors.invalid(`except[${index}]`, excluded, 'must be a strict subset of `cidr`');
  }
}

function checkPeer({ ipBlock, namespaceSelector, podSelector }: NetworkPolicyPeer, errors: FieldErrorList): void {
  const selects = podSelector !== undefined || namespaceSelector !== undefined;
  if (!selects && ipBlock === undefined) errors.required('', 'must specify a peer');
  if (selects && ipBlock !== undefined) errors.forbidden('', 'may not specify both ipBlock and another peer');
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
  namespaced: true,
  message: networkPolicyMessage,
  verbs: allVerbs,
  subresources: [],
  nameError: checkDnsSubdomain,
  specChanged: specDiffers,
  columns: [
    nameColumn,
    textColumn('Pod-Selector', 'The pods that the policy applies to.', ({ spec }) =>
      orNone(printLabelRequirements(labelSelectorTerms(spec?.podSelector ?? {}))),
    ),
    ageColumn,
  ],
});
