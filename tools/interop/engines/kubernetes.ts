// Runs a Kubernetes cluster of one node in a sandbox: etcd, the control plane, containerd, the kubelet,
// kube-proxy and CoreDNS. Pods have no cgroups, so resource limits have no effect.
import { randomUUID } from 'node:crypto'
import { root } from '../../release/published.ts'
import { program } from '../peers.ts'
import { quote } from '../site/shell.ts'
import { deadProxy, imageArchive } from './docker.ts'
import { onMachine, Sandbox } from './sandbox.ts'

export const nodeAddress = '10.77.0.1'
const podNetwork = '10.78.0.0/24'
const serviceNetwork = '10.79.0.0/24'
const state = '/var/lib/kubernetes'
const kubeconfig = '/root/.kube/config'
const volumeCount = 60

/**
 * Starts a sandbox with a cluster, `kubectl`, `helm` and the image `vivarium`. The directory deploy/ is in
 * its root.
 */
export async function startKubernetes(): Promise<Sandbox> {
  const archive = await imageArchive()
  const sandbox = await Sandbox.start()
  const programs = [
    'etcd',
    'coredns',
    'kubectl',
    'kubelet',
    'kube-apiserver',
    'kube-controller-manager',
    'kube-scheduler',
    'kube-proxy',
  ]
  await sandbox.copyIn(program('kubernetes', 'bin'), '/usr/local/bin', programs)
  await sandbox.copyIn(program('helm', 'bin'), '/usr/local/bin', ['helm'])
  await sandbox.copyIn(root, '/', ['deploy'])
  // Service addresses need a default route. It leads to a bridge without ports.
  await sandbox.run(`
    ip link add node0 type bridge
    ip address add ${nodeAddress}/24 dev node0
    ip link set node0 up
    ip route add default dev node0`)
  await Promise.all([startControlPlane(sandbox), startContainerd(sandbox, archive)])
  await startNode(sandbox)
  await startDns(sandbox)
  await createVolumes(sandbox)
  await sandbox.until('kubectl wait node/sandbox --for condition=Ready')
  return sandbox
}

/** Loads a file from `docker save` into the node, as `kind load` does. */
export async function loadImage(sandbox: Sandbox, archive: string): Promise<void> {
  await onMachine(`${sandbox.enter} ctr --namespace k8s.io images import - <${quote(archive)}`)
}

async function startControlPlane(sandbox: Sandbox): Promise<void> {
  const token = randomUUID()
  const authority = `${state}/certificates/apiserver.crt`
  const accountKey = `${state}/accounts.key`
  await sandbox.write(`${state}/tokens.csv`, `${token},admin,1,system:masters\n`)
  await sandbox.run(`openssl genrsa -out ${accountKey} 2048`)
  await sandbox.write(kubeconfig, {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'sandbox',
    contexts: [{ name: 'sandbox', context: { cluster: 'sandbox', user: 'admin' } }],
    clusters: [
      {
        name: 'sandbox',
        cluster: { server: `https://${nodeAddress}:6443`, 'certificate-authority': authority },
      },
    ],
    users: [{ name: 'admin', user: { token } }],
  })
  await sandbox.startDaemon('etcd', ['etcd', `--data-dir=${state}/etcd`, '--unsafe-no-fsync'])
  await sandbox.startDaemon('apiserver', [
    'kube-apiserver',
    '--etcd-servers=http://127.0.0.1:2379',
    `--cert-dir=${state}/certificates`,
    `--token-auth-file=${state}/tokens.csv`,
    '--authorization-mode=RBAC',
    `--advertise-address=${nodeAddress}`,
    `--service-cluster-ip-range=${serviceNetwork}`,
    '--service-account-issuer=https://kubernetes.default.svc',
    `--service-account-key-file=${accountKey}`,
    `--service-account-signing-key-file=${accountKey}`,
    '--kubelet-preferred-address-types=InternalIP',
  ])
  await sandbox.until('kubectl get --raw /readyz || { tail /var/log/apiserver.log; false; }')
  const common = [`--kubeconfig=${kubeconfig}`, '--leader-elect=false', '--secure-port=0']
  await sandbox.startDaemon('scheduler', ['kube-scheduler', ...common])
  await sandbox.startDaemon('controllers', [
    'kube-controller-manager',
    ...common,
    '--use-service-account-credentials',
    `--root-ca-file=${authority}`,
    `--service-account-private-key-file=${accountKey}`,
  ])
}

async function startContainerd(sandbox: Sandbox, archive: string): Promise<void> {
  await sandbox.write(
    '/etc/containerd/config.toml',
    `version = 2
    [plugins."io.containerd.grpc.v1.cri"]
    sandbox_image = "localhost/pause:1"
    disable_cgroup = true
    disable_apparmor = true
    disable_hugetlb_controller = true
    restrict_oom_score_adj = true
    cni = { bin_dir = "/usr/lib/cni", conf_dir = "/etc/cni/net.d" }`,
  )
  const ipam = { type: 'host-local', subnet: podNetwork }
  await sandbox.write('/etc/cni/net.d/pods.conflist', {
    cniVersion: '1.0.0',
    name: 'pods',
    plugins: [{ type: 'bridge', bridge: 'cni0', isDefaultGateway: true, hairpinMode: true, ipam }],
  })
  await sandbox.startDaemon('containerd', ['env', `HTTPS_PROXY=${deadProxy}`, 'containerd'])
  await sandbox.until('ctr version')
  await importPauseImage(sandbox)
  await loadImage(sandbox, archive)
}

/**
 * Every pod has a container that only holds the pod's namespaces. Its image here consists of one static
 * program.
 */
async function importPauseImage(sandbox: Sandbox): Promise<void> {
  const checksum = await sandbox.run(
    'mkdir /pause; tar -c --dereference -C /usr/bin catatonit | tee /pause/layer.tar | sha256sum',
  )
  await sandbox.write('/pause/config.json', {
    os: 'linux',
    architecture: await sandbox.run('dpkg --print-architecture'),
    config: { Entrypoint: ['/catatonit', '-P'] },
    rootfs: { type: 'layers', diff_ids: [`sha256:${checksum.split(' ')[0]}`] },
  })
  await sandbox.write('/pause/manifest.json', [
    { Config: 'config.json', RepoTags: ['localhost/pause:1'], Layers: ['layer.tar'] },
  ])
  await sandbox.run('cd /pause; tar -cf /pause.tar *; ctr --namespace k8s.io images import /pause.tar')
}

async function startNode(sandbox: Sandbox): Promise<void> {
  await sandbox.write(`${state}/kubelet.json`, {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    featureGates: { KubeletInUserNamespace: true },
    cgroupsPerQOS: false,
    enforceNodeAllocatable: [],
    failSwapOn: false,
    failCgroupV1: false,
    localStorageCapacityIsolation: false,
    evictionHard: { 'memory.available': '1Mi' },
    imageGCHighThresholdPercent: 100,
    resolvConf: '',
    clusterDNS: [nodeAddress],
    clusterDomain: 'cluster.local',
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
  })
  await sandbox.startDaemon('kubelet', [
    'kubelet',
    `--config=${state}/kubelet.json`,
    `--kubeconfig=${kubeconfig}`,
    `--node-ip=${nodeAddress}`,
    '--node-labels=topology.kubernetes.io/zone=zone-a',
  ])
  // With the zeros, kube-proxy leaves the kernel's settings alone.
  await sandbox.startDaemon('proxy', [
    'kube-proxy',
    `--kubeconfig=${kubeconfig}`,
    `--cluster-cidr=${podNetwork}`,
    '--feature-gates=KubeletInUserNamespace=true',
    '--conntrack-max-per-core=0',
    '--conntrack-tcp-timeout-established=0',
    '--conntrack-tcp-timeout-close-wait=0',
    '--oom-score-adj=0',
  ])
}

/**
 * Answers are cached for 30 s, so a restarted pod is unreachable for that long. No name outside the cluster
 * exists.
 */
async function startDns(sandbox: Sandbox): Promise<void> {
  await sandbox.write(
    `${state}/Corefile`,
    `cluster.local in-addr.arpa {
      bind ${nodeAddress}
      kubernetes {
        kubeconfig ${kubeconfig} sandbox
        ttl 30
      }
      cache 30
    }
    . {
      bind ${nodeAddress}
      template ANY ANY {
        rcode NXDOMAIN
      }
    }`,
  )
  await sandbox.startDaemon('dns', ['coredns', '-conf', `${state}/Corefile`])
  await sandbox.write('/etc/resolv.conf', `nameserver ${nodeAddress}\nsearch cluster.local\n`)
}

/** The volumes are like new disks: they belong to root, and contain lost+found. */
async function createVolumes(sandbox: Sandbox): Promise<void> {
  await sandbox.run(`install -d -m 700 /volumes/{1..${volumeCount}}/lost+found`)
  const storageClass = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'disks', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  }
  const anyNode = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] }
  const volumes = Array.from({ length: volumeCount }, (_, index) => ({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: `disk-${index + 1}` },
    spec: {
      storageClassName: 'disks',
      capacity: { storage: '100Gi' },
      accessModes: ['ReadWriteOnce'],
      local: { path: `/volumes/${index + 1}` },
      nodeAffinity: { required: { nodeSelectorTerms: [anyNode] } },
    },
  }))
  await sandbox.run(
    'kubectl create --filename -',
    JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [storageClass, ...volumes] }),
  )
}
