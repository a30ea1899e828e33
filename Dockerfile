# docs/operations/install.md says how to run it. `npm run release` builds images with the same settings without Docker.
FROM node:26-slim AS build
WORKDIR /build
COPY . .
RUN npm ci --ignore-scripts && npm pack --silent && tar xzf coterie-*.tgz && chmod +x package/bin/coterie.cjs
RUN cp package-lock.json package/ && cd package && npm ci --omit=dev --ignore-scripts
# The optional peer that --aws-credentials needs, in the locked version.
RUN cd package && peer=@aws-sdk/credential-provider-node && npm install --no-save --save-prod --omit=dev --ignore-scripts "$peer@$(node -p "require('./package.json').devDependencies['$peer']")"

FROM node:26-slim AS base
COPY --from=build /build/package /opt/coterie
RUN ln -s /opt/coterie/bin/coterie.cjs /usr/local/bin/coterie

# Replaces etcd's image. Like that image it runs as root, because kubeadm lets only root read its keys and data directory.
FROM base AS etcd
RUN install -m 755 /opt/coterie/deploy/etcd /usr/local/bin/etcd
ENTRYPOINT ["etcd"]

FROM base
RUN install -d -o 1000 -g 1000 /var/lib/coterie
# Numeric, so that Kubernetes can verify runAsNonRoot.
USER 1000:1000
WORKDIR /var/lib/coterie
VOLUME /var/lib/coterie
ENV COTERIE_DATA=/var/lib/coterie/data COTERIE_CLIENT=0.0.0.0:2379 COTERIE_METRICS=0.0.0.0:2381
EXPOSE 2379 2380 2381
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["node", "-e", "fetch(`http://${process.env.COTERIE_METRICS}/readyz`).then(({ ok }) => process.exit(ok ? 0 : 1))"]
ENTRYPOINT ["coterie"]
CMD ["serve"]
