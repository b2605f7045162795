# The image `orders:1` runs `node server.mjs`.
# kubectl create secret generic orders --from-literal=secret=$(openssl rand -hex 32)
apiVersion: v1
kind: Service
metadata:
  name: orders-peers
spec:
  clusterIP: None
  # Pods must be listed before they are ready, and until they have ended.
  publishNotReadyAddresses: true
  selector: { app: orders }
  ports: [{ name: peers, port: 7000 }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  replicas: 5
  selector:
    matchLabels: { app: orders }
  template:
    metadata:
      labels: { app: orders }
    spec:
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: orders }
      containers:
        - name: orders
          image: orders:1
          env:
            - { name: PEERS, value: orders-peers }
            - { name: HOST, value: 0.0.0.0 }
            - name: SECRET
              valueFrom:
                secretKeyRef: { name: orders, key: secret }
            # Spreads the voters over machines. To spread them over availability zones, pass the pod's zone instead.
            - name: ZONE
              valueFrom:
                fieldRef: { fieldPath: spec.nodeName }
          readinessProbe:
            httpGet: { path: /ready, port: 3000 }
            periodSeconds: 2
