# SPDX-License-Identifier: GPL-2.0
# Four userspace replicas and two etcd gateways. Documentation/operate/containers.rst describes
# how to build the image and to create the Secrets.
#
# The replicas come last, and differ only in their names. Each has its own Secret, because a node
# can read all of a Secret that one of its pods mounts. That takes a StatefulSet for each.
#
# Each also has an EndpointSlice with a placeholder, which is only for kube-proxy. Version 1.34 forgets
# the UDP flows to a deleted pod only if the Service has a "serving" endpoint. The new pod is none until
# it is ready, and it cannot become ready without those flows. kube-proxy sends the placeholder nothing,
# because it is not ready. A replacement such as Cilium may, so leave the EndpointSlices out with one.
apiVersion: v1
kind: Namespace
metadata:
  name: kpbft
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: pbft, namespace: kpbft}
spec:
  # One less than there are replicas. Unlike maxUnavailable, this also counts one that has no pod.
  minAvailable: 3
  selector:
    matchLabels: {app: pbft}
---
apiVersion: v1
kind: Service
metadata: {name: pbft-etcd, namespace: kpbft}
spec:
  selector: {app: pbft-etcd}
  ports:
    - {name: etcd, port: 2379, targetPort: etcd}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: pbft-etcd, namespace: kpbft}
spec:
  replicas: 2
  selector:
    matchLabels: {app: pbft-etcd}
  template:
    metadata:
      labels: {app: pbft-etcd}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A gateway's key may access all data, so a break-in at a replica's node must not reach it.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: pbft}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: pbft-etcd}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: gateway
          image: kpbft
          command: [pbft-etcd]
          args:
            - --cluster=/etc/pbft/client/cluster.conf
            - --key=/etc/pbft/client/client.key
            - --saved-cluster=/var/lib/pbft/cluster.conf
            - --listen=0.0.0.0:2379
            - --advertise-client-url=https://pbft-etcd.kpbft.svc:2379
            - --listen-metrics=0.0.0.0:9100
            - --tls-cert=/etc/pbft/tls/tls.crt
            - --tls-key=/etc/pbft/tls/tls.key
            - --tls-client-ca=/etc/pbft/tls/ca.crt
          # These serve the tools that kubectl exec runs here.
          env:
            - {name: PBFT_CLUSTER, value: /var/lib/pbft/cluster.conf}
            - {name: PBFT_KEY, value: /etc/pbft/client/client.key}
          ports:
            - {name: etcd, containerPort: 2379}
            - {name: metrics, containerPort: 9100}
          volumeMounts:
            - {name: client, mountPath: /etc/pbft/client, readOnly: true}
            - {name: tls, mountPath: /etc/pbft/tls, readOnly: true}
            - {name: state, mountPath: /var/lib/pbft}
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 10
          resources:
            requests: {cpu: 250m, memory: 128Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      volumes:
        - name: client
          secret: {secretName: pbft-client, defaultMode: 0440}
        - name: tls
          secret: {secretName: pbft-etcd-tls, defaultMode: 0440}
        - name: state
          emptyDir: {}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: pbft-etcd, namespace: kpbft}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: pbft-etcd}
# Begin pbft-0
---
apiVersion: v1
kind: Service
metadata: {name: pbft-0, namespace: kpbft, labels: {replica: pbft-0}}
spec:
  # A replica becomes ready only after it has reached the others.
  publishNotReadyAddresses: true
  selector: {replica: pbft-0}
  ports:
    - {name: protocol, port: 7000, protocol: UDP}
    - {name: transfer, port: 7000, protocol: TCP}
    - {name: spare, port: 17000, protocol: TCP}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: pbft-0
  namespace: kpbft
  labels: {replica: pbft-0, kubernetes.io/service-name: pbft-0}
addressType: IPv4
ports: [{name: protocol, port: 7000, protocol: UDP}]
endpoints:
  - addresses: [192.0.2.1]
    conditions: {ready: false, serving: true, terminating: false}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-pbft-0, namespace: kpbft, labels: {replica: pbft-0, storage: pbft-0}}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 10Gi}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: pbft-0, namespace: kpbft, labels: {replica: pbft-0, storage: pbft-0}}
spec:
  serviceName: pbft-0
  replicas: 1
  # Otherwise a new image would restart all replicas at once.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {replica: pbft-0}
  template:
    metadata:
      labels: {app: pbft, replica: pbft-0}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The cluster tolerates one failure, so no two replicas share a node.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: pbft}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: replica
          image: kpbft
          command: [pbftctl, join, /etc/pbft/bundle, --dir, /var/lib/pbft, --run, --]
          args: [--metrics, "0.0.0.0:9100", --map-size, 2G]
          ports:
            - {name: protocol, containerPort: 7000, protocol: UDP}
            - {name: transfer, containerPort: 7000, protocol: TCP}
            - {name: metrics, containerPort: 9100}
          volumeMounts:
            - {name: data, mountPath: /var/lib/pbft}
            - {name: bundle, mountPath: /etc/pbft, readOnly: true}
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 500m, memory: 512Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      volumes:
        - name: bundle
          secret: {secretName: pbft-0, defaultMode: 0440}
        - name: data
          persistentVolumeClaim: {claimName: data-pbft-0}
# End pbft-0
# Begin pbft-1
---
apiVersion: v1
kind: Service
metadata: {name: pbft-1, namespace: kpbft, labels: {replica: pbft-1}}
spec:
  # A replica becomes ready only after it has reached the others.
  publishNotReadyAddresses: true
  selector: {replica: pbft-1}
  ports:
    - {name: protocol, port: 7000, protocol: UDP}
    - {name: transfer, port: 7000, protocol: TCP}
    - {name: spare, port: 17000, protocol: TCP}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: pbft-1
  namespace: kpbft
  labels: {replica: pbft-1, kubernetes.io/service-name: pbft-1}
addressType: IPv4
ports: [{name: protocol, port: 7000, protocol: UDP}]
endpoints:
  - addresses: [192.0.2.1]
    conditions: {ready: false, serving: true, terminating: false}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-pbft-1, namespace: kpbft, labels: {replica: pbft-1, storage: pbft-1}}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 10Gi}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: pbft-1, namespace: kpbft, labels: {replica: pbft-1, storage: pbft-1}}
spec:
  serviceName: pbft-1
  replicas: 1
  # Otherwise a new image would restart all replicas at once.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {replica: pbft-1}
  template:
    metadata:
      labels: {app: pbft, replica: pbft-1}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The cluster tolerates one failure, so no two replicas share a node.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: pbft}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: replica
          image: kpbft
          command: [pbftctl, join, /etc/pbft/bundle, --dir, /var/lib/pbft, --run, --]
          args: [--metrics, "0.0.0.0:9100", --map-size, 2G]
          ports:
            - {name: protocol, containerPort: 7000, protocol: UDP}
            - {name: transfer, containerPort: 7000, protocol: TCP}
            - {name: metrics, containerPort: 9100}
          volumeMounts:
            - {name: data, mountPath: /var/lib/pbft}
            - {name: bundle, mountPath: /etc/pbft, readOnly: true}
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 500m, memory: 512Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      volumes:
        - name: bundle
          secret: {secretName: pbft-1, defaultMode: 0440}
        - name: data
          persistentVolumeClaim: {claimName: data-pbft-1}
# End pbft-1
# Begin pbft-2
---
apiVersion: v1
kind: Service
metadata: {name: pbft-2, namespace: kpbft, labels: {replica: pbft-2}}
spec:
  # A replica becomes ready only after it has reached the others.
  publishNotReadyAddresses: true
  selector: {replica: pbft-2}
  ports:
    - {name: protocol, port: 7000, protocol: UDP}
    - {name: transfer, port: 7000, protocol: TCP}
    - {name: spare, port: 17000, protocol: TCP}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: pbft-2
  namespace: kpbft
  labels: {replica: pbft-2, kubernetes.io/service-name: pbft-2}
addressType: IPv4
ports: [{name: protocol, port: 7000, protocol: UDP}]
endpoints:
  - addresses: [192.0.2.1]
    conditions: {ready: false, serving: true, terminating: false}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-pbft-2, namespace: kpbft, labels: {replica: pbft-2, storage: pbft-2}}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 10Gi}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: pbft-2, namespace: kpbft, labels: {replica: pbft-2, storage: pbft-2}}
spec:
  serviceName: pbft-2
  replicas: 1
  # Otherwise a new image would restart all replicas at once.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {replica: pbft-2}
  template:
    metadata:
      labels: {app: pbft, replica: pbft-2}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The cluster tolerates one failure, so no two replicas share a node.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: pbft}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: replica
          image: kpbft
          command: [pbftctl, join, /etc/pbft/bundle, --dir, /var/lib/pbft, --run, --]
          args: [--metrics, "0.0.0.0:9100", --map-size, 2G]
          ports:
            - {name: protocol, containerPort: 7000, protocol: UDP}
            - {name: transfer, containerPort: 7000, protocol: TCP}
            - {name: metrics, containerPort: 9100}
          volumeMounts:
            - {name: data, mountPath: /var/lib/pbft}
            - {name: bundle, mountPath: /etc/pbft, readOnly: true}
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 500m, memory: 512Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      volumes:
        - name: bundle
          secret: {secretName: pbft-2, defaultMode: 0440}
        - name: data
          persistentVolumeClaim: {claimName: data-pbft-2}
# End pbft-2
# Begin pbft-3
---
apiVersion: v1
kind: Service
metadata: {name: pbft-3, namespace: kpbft, labels: {replica: pbft-3}}
spec:
  # A replica becomes ready only after it has reached the others.
  publishNotReadyAddresses: true
  selector: {replica: pbft-3}
  ports:
    - {name: protocol, port: 7000, protocol: UDP}
    - {name: transfer, port: 7000, protocol: TCP}
    - {name: spare, port: 17000, protocol: TCP}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: pbft-3
  namespace: kpbft
  labels: {replica: pbft-3, kubernetes.io/service-name: pbft-3}
addressType: IPv4
ports: [{name: protocol, port: 7000, protocol: UDP}]
endpoints:
  - addresses: [192.0.2.1]
    conditions: {ready: false, serving: true, terminating: false}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-pbft-3, namespace: kpbft, labels: {replica: pbft-3, storage: pbft-3}}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 10Gi}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: pbft-3, namespace: kpbft, labels: {replica: pbft-3, storage: pbft-3}}
spec:
  serviceName: pbft-3
  replicas: 1
  # Otherwise a new image would restart all replicas at once.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {replica: pbft-3}
  template:
    metadata:
      labels: {app: pbft, replica: pbft-3}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The cluster tolerates one failure, so no two replicas share a node.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: pbft}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: replica
          image: kpbft
          command: [pbftctl, join, /etc/pbft/bundle, --dir, /var/lib/pbft, --run, --]
          args: [--metrics, "0.0.0.0:9100", --map-size, 2G]
          ports:
            - {name: protocol, containerPort: 7000, protocol: UDP}
            - {name: transfer, containerPort: 7000, protocol: TCP}
            - {name: metrics, containerPort: 9100}
          volumeMounts:
            - {name: data, mountPath: /var/lib/pbft}
            - {name: bundle, mountPath: /etc/pbft, readOnly: true}
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 500m, memory: 512Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      volumes:
        - name: bundle
          secret: {secretName: pbft-3, defaultMode: 0440}
        - name: data
          persistentVolumeClaim: {claimName: data-pbft-3}
# End pbft-3
