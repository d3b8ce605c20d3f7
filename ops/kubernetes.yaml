# Three nodes on Kubernetes. Push the image to a registry of yours and set `image` below. Then:
#
#   commons secret new > secret      # keep a copy outside the cluster
#   kubectl create secret generic commons --from-file=secret
#   kubectl apply -f kubernetes.yaml
#   kubectl exec commons-0 -- cat /var/lib/commons/data/token
#
# To add nodes, remove COMMONS_EXPECT and raise `replicas`. Before you lower it, run `commons remove` for each node that goes.
apiVersion: v1
kind: Service
metadata:
  name: commons-peers
spec:
  clusterIP: None
  # Nodes must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app: commons}
  ports:
    - {name: rpc, port: 7070}
    - {name: gossip, port: 7070, protocol: UDP}
---
apiVersion: v1
kind: Service
metadata:
  name: commons
spec:
  selector: {app: commons}
  ports:
    - {name: http, port: 8080}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: commons
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: commons}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: commons
spec:
  serviceName: commons-peers
  replicas: 3
  # One node alone never becomes ready, so they must start together.
  podManagementPolicy: Parallel
  minReadySeconds: 15
  selector:
    matchLabels: {app: commons}
  template:
    metadata:
      labels: {app: commons}
    spec:
      # A node serves for 8 s after SIGTERM (COMMONS_SHUTDOWN_DELAY), and then exits within 15 s.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: commons}
      containers:
        - name: commons
          image: registry.example.com/commons:0.1.4
          args: [start]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - {name: COMMONS_DATA, value: /var/lib/commons/data}
            # [::] accepts both IPv4 and IPv6.
            - {name: COMMONS_HTTP, value: "[::]:8080"}
            - {name: COMMONS_LISTEN, value: "[::]:7070"}
            - {name: COMMONS_ADVERTISE, value: "$(POD_NAME).commons-peers:7070"}
            - {name: COMMONS_SECRET_FILE, value: /etc/commons/secret}
            - {name: COMMONS_EXPECT, value: "3"}
            - name: COMMONS_JOIN
              value: commons-0.commons-peers:7070,commons-1.commons-peers:7070,commons-2.commons-peers:7070
            - {name: COMMONS_PUBLIC_URL, value: "https://commons.example.com"}
            - {name: COMMONS_LOG_FORMAT, value: json}
          ports:
            - {name: http, containerPort: 8080}
            - {name: rpc, containerPort: 7070}
            - {name: gossip, containerPort: 7070, protocol: UDP}
          # There is no liveness probe. A broken node exits, and one that waits for its peers must not be restarted.
          readinessProbe:
            # A rolling update stops the next pod only when this one has caught up with what it missed.
            httpGet: {path: "/readyz?caught_up", port: http}
            periodSeconds: 2
          resources:
            requests: {cpu: "1", memory: 1Gi}
            # The node takes its memory budget from this limit.
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/commons}
            - {name: secret, mountPath: /etc/commons, readOnly: true}
      volumes:
        - name: secret
          secret: {secretName: commons, defaultMode: 256}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
