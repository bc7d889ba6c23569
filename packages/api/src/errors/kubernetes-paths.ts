interface PathRewrite {
  readonly path: RegExp;
  readonly to: string;
  /** Only in objects of these kinds. */
  readonly kinds?: RegExp;
  /** Not for errors whose message matches. */
  readonly unless?: RegExp;
}

/** Paths in which Kubernetes omits an index or a segment, or misspells a field. The first matching entry applies. */
const pathRewrites: readonly PathRewrite[] = [
  { path: /(\btemplate)\.metadata\.labels$/, to: '$1.labels', unless: /does not match template/ },
  { path: /(\btemplate)\.metadata\.annotations/, to: '$1.annotations' },
  { path: /^(metadata\.ownerReferences)\[\d+\]/, to: '$1' },
  { path: /^(metadata\.finalizers)\[\d+\]$/, to: '$1', unless: /standard finalizer/ },
  { path: /\.(envFrom|accessModes|scopes|volumeLifecycleModes)\[\d+\]$/, to: '.$1' },
  { path: /\.(httpHeaders|resizePolicy)\[\d+\]\.\w+$/, to: '.$1' },
  { path: /\.sleep\.seconds$/, to: '.sleep' },
  { path: /(\.schedulingGates\[\d+\])\.name$/, to: '$1', unless: /only deletion/ },
  { path: /(Affinity\..*)\.namespaces\[\d+\]$/, to: '$1.namespace' },
  {
    path: /\.volumeMounts\[\d+\]\.(mountPropagation|subPath|subPathExpr|recursiveReadOnly)$/,
    to: '.volumeMounts.$1',
    unless: /mutually exclusive/,
  },
  { path: /(?:\.items\[\d+\])?\.fieldRef\.apiVersion$/, to: '.fieldRef.fieldPath' },
  { path: /\.downwardAPI\.items\[\d+\]/, to: '.downwardAPI' },
  { path: /\.sources\[\d+\]\.serviceAccountToken\.path$/, to: '.path' },
  { path: /\.downwardAPI$/, to: '.downwarAPI', unless: /^(?!Forbidden)/ },
  { path: /\.os\.name$/, to: '.os', unless: /^Required/ },
  { path: /\boverhead(?:\.podFixed)?\[/, to: 'overhead.limits[' },
  { path: /^(spec\.(?:strategy|updateStrategy))\.type$/, to: '$1' },
  { path: /^(status\.conditions\[\d+\])\.type$/, to: '$1.Type', kinds: /^Pod$/ },
  { path: /^(status\.(?:pod|host)IPs\[\d+\])\.ip$/, to: '$1', unless: /must be equal/ },
  { path: /^spec\.loadBalancerSourceRanges/, to: 'spec.LoadBalancerSourceRanges' },
  { path: /^(spec\.scopeSelector\.matchExpressions)\[\d+\]/, to: '$1' },
  { path: /^spec\.(nodeAffinity|volumeMode)$/, to: '$1', kinds: /^PersistentVolume/, unless: /^(?!.*immutable)/ },
  { path: /^(spec\.finalizers)\[\d+\]$/, to: '$1' },
  { path: /^status\.phase$/, to: 'status.Phase', kinds: /^Namespace$/ },
  { path: /^spec\.taints/, to: 'metadata.taints', kinds: /^Node$/ },
  { path: /^scheduling\.tolerations(\[\d+\]\.)/, to: 'scheduling.tolerations.tolerations$1' },
  { path: /^(endpoints\[\d+\]\.addresses)\[\d+\]$/, to: '$1', unless: /^(?!.*must be an IPv)/ },
  { path: /^(spec\.drivers\[\d+\])\.topologyKeys.*/, to: '$1' },
  { path: /(ackend)\.service\.port$/, to: '$1' },
  { path: /^spec\.attachRequired$/, to: 'spec.attachedRequired' },
  { path: /^note$/, to: 'message', kinds: /^Event$/ },
  { path: /^regarding$/, to: 'involvedObject', kinds: /^Event$/ },
];

/** Groups of the built-in kinds that these spellings are known for. */
const builtInGroup = /^(?:|apps|batch|(?:discovery|events|networking|node|storage)\.k8s\.io)$/;

/**
 * The path that Kubernetes reports for an error in `details.causes`, which programs read. Messages keep the exact path.
 */
export function kubernetesPath(
  subject: { readonly group: string; readonly kind: string },
  { path, body }: { readonly path: string; readonly body: string },
): string {
  if (!builtInGroup.test(subject.group)) return path;
  const found = pathRewrites.find(
    ({ path: pattern, kinds, unless }) =>
      pattern.test(path) && kinds?.test(subject.kind) !== false && unless?.test(body) !== true,
  );
  return found === undefined ? path : path.replace(found.path, found.to);
}
