# SPDX-License-Identifier: GPL-2.0
# Four userspace replicas and two etcd gateways. Documentation/operate/containers.rst describes
# how to build the image and to create the three Secrets.
apiVersion: v1
kind: Namespace
metadata:
  name: kpbft
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
---
# This gives each replica its name, pbft-N.pbft.kpbft.svc.cluster.local.
apiVersion: v1
kind: Service
metadata: {name: pbft, namespace: kpbft}
spec:
  clusterIP: None
  # A replica becomes ready only after it has reached the others.
  publishNotReadyAddresses: true
  selector: {app: pbft}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: pbft, namespace: kpbft}
spec:
  serviceName: pbft
  # The cluster file determines the members, so scaling adds no replica.
  replicas: 4
  # A new cluster begins only when all replicas have joined.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: pbft}
  template:
    metadata:
      labels: {app: pbft}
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
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          ports:
            - {name: protocol, containerPort: 7000, protocol: UDP}
            - {name: transfer, containerPort: 7000, protocol: TCP}
            - {name: metrics, containerPort: 9100}
          volumeMounts:
            - {name: data, mountPath: /var/lib/pbft}
            # A replica must not see the others' keys.
            - name: bundles
              mountPath: /etc/pbft/bundle
              subPathExpr: $(POD).pbft.kpbft.svc.cluster.local.bundle
              readOnly: true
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
        - name: bundles
          secret: {secretName: pbft-bundles, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: pbft, namespace: kpbft}
spec:
  maxUnavailable: 1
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
