// Refuses values that contradict the running release. templates/checks.yaml has the checks that need no cluster.

/**
 * @param settings The arguments of the hook, from templates/prepare.yaml.
 * @param live The StatefulSet; null at an install.
 * @param hasStarted Resolves to whether a pod of this name has ever been ready.
 */
export async function checkChange(settings, live, hasStarted) {
  const { name, replicas, image, launcher, volumes, revision, spread, imports = false } = settings;
  const annotations = live?.metadata.annotations ?? {};
  const app = live?.spec.template.spec.containers.find(one => one.name === 'app');
  const isImporting = app?.env.some(one => one.value === '/data/import.db') === true;
  // The first revision keeps its `import`, and a rollback to it must work.
  const isRollback = revision < Number(annotations['kontiki/revision']);
  if (imports && !isImporting && !isRollback && (await hasStarted()))
    throw new Error(
      `The cluster ${name} has started before, and so would import nothing. To keep its data, leave out \`import\`. To replace its data, follow "Start over" in docs/reference/helm-app.md.`,
    );
  if (isImporting && !imports && !(await hasStarted()))
    throw new Error(
      `The cluster ${name} still waits for its import, so pass --set import=true again. To start with an empty database instead, run \`helm uninstall\` first.`,
    );

  // Kubernetes would refuse this only after the hook has changed the cluster.
  const liveVolumes = annotations['kontiki/volumes'] ?? volumes;
  if (liveVolumes !== volumes)
    throw new Error(
      `Kubernetes can't change the volumes of a StatefulSet, so persistence must stay ${liveVolumes}. To enlarge the volumes, edit their claims.`,
    );

  // A pod whose volume is on the same machine as another's could never start again.
  const placement = live?.spec.template.spec.topologySpreadConstraints?.find(
    one => one.topologyKey === 'kubernetes.io/hostname',
  );
  if (spread === 'auto' && placement && placement.minDomains === undefined && !isRollback)
    throw new Error(
      `This upgrade would change the placement of the pods, so choose it. To keep it, set spread.nodes=${placement.whenUnsatisfiable}. The safer value is spread.nodes=AtLeastThree, if \`kubectl get pods -o wide\` shows an even spread over three machines or more.`,
    );

  // New pods vote as soon as they start. If their release crashes, they can take the majority from the old pods.
  const size = Number(annotations['kontiki/replicas']);
  const { readyReplicas = 0, currentRevision, updateRevision } = live?.status ?? {};
  const grows = replicas > size && readyReplicas > 0;
  const liveLauncher = live?.spec.template.spec.initContainers?.find(one => one.name === 'kontiki');
  const keepsImages = app?.image === image && (liveLauncher?.image ?? '') === (launcher ?? '');
  if (grows && (!keepsImages || currentRevision !== updateRevision))
    throw new Error(
      `New pods must get an image that runs already. First deploy ${launcher ? `${image} and ${launcher}` : image} with replicas=${size}, and wait for that rollout. Then raise replicas.`,
    );
}
