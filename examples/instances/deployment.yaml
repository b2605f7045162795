# Build the image with the Dockerfile. Create the secret once, because all pods of all releases must share it:
#   kubectl create secret generic orders --from-literal=secret=$(openssl rand -hex 32)
#   kubectl apply -f deployment.yaml
apiVersion: v1
kind: Service
metadata:
  name: orders-peers
spec:
  # Headless, so that DNS lists each pod: before it is ready, and until it has ended.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: orders }
  ports: [{ name: peers, port: 7000 }]
---
apiVersion: v1
kind: Service
metadata:
  name: orders
spec:
  selector: { app: orders }
  ports: [{ name: http, port: 3000 }]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: orders-checkpoint
spec:
  # All pods mount it, so it needs a storage class with shared volumes and hard links. Without one, set
  # KONTIKI_STORE to a postgres:// URL.
  accessModes: [ReadWriteMany]
  resources:
    requests: { storage: 1Gi }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  replicas: 3
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: { app: orders }
  template:
    metadata:
      labels: { app: orders }
    spec:
      # 20 s for preStop, 20 s for running jobs (drainMs), 20 s for the handover (handOverMs), and the last checkpoint.
      terminationGracePeriodSeconds: 80
      securityContext: { runAsNonRoot: true, fsGroup: 1000 }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: orders }
      containers:
        - name: orders
          image: orders:1
          ports:
            - { name: http, containerPort: 3000 }
            - { name: peers, containerPort: 7000 }
          env:
            - { name: KONTIKI_PEERS, value: orders-peers }
            - name: KONTIKI_SECRET
              valueFrom:
                secretKeyRef: { name: orders, key: secret }
            # Spreads the voters over machines. To spread them over availability zones, pass the pod's zone instead.
            - name: KONTIKI_ZONE
              valueFrom:
                fieldRef: { fieldPath: spec.nodeName }
          volumeMounts:
            - { name: checkpoint, mountPath: /checkpoint }
          # Passes after the first join or 40 s, and keeps passing when the cluster has trouble.
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
          # Fails only if the node has stopped or the process hangs.
          livenessProbe:
            httpGet: { path: /live, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Keeps serving until the Service has stopped sending requests to this pod. On a busy cluster that can take
          # more than 10 s.
          lifecycle:
            preStop:
              exec: { command: [sleep, "20"] }
      volumes:
        - name: checkpoint
          persistentVolumeClaim: { claimName: orders-checkpoint }
