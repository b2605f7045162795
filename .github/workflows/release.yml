# Publishes a tag such as v0.14.0. All addresses are derived from the repository; CONTRIBUTING.md lists what to set up.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

concurrency: release

jobs:
  names:
    runs-on: ubuntu-latest
    outputs:
      version: ${{ steps.names.outputs.version }}
      image: ${{ steps.names.outputs.image }}
      charts: ${{ steps.names.outputs.charts }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # CI checks that the client's package and the files in deploy/ have the version of package.json.
      - id: names
        run: |
          version=$(jq -r .version package.json)
          if [ "v$version" != "$GITHUB_REF_NAME" ]; then
            echo "::error::package.json has version $version, but the tag is $GITHUB_REF_NAME"
            exit 1
          fi
          {
            echo "version=$version"
            echo "image=ghcr.io/${GITHUB_REPOSITORY,,}"
            echo "charts=oci://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
          } >>"$GITHUB_OUTPUT"

  check:
    needs: names
    uses: ./.github/workflows/ci.yml

  proof:
    needs: names
    uses: ./.github/workflows/proof.yml

  npm:
    needs: [check, proof]
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        package: [., packages/client]
    permissions:
      contents: read
      id-token: write
    defaults:
      run:
        working-directory: ${{ matrix.package }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Provenance requires the package to name the repository that has built it.
      - run: |
          home="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
          npm pkg set repository.type=git "repository.url=git+$home.git" "homepage=$home#readme" "bugs.url=$home/issues"
          npm pack
      # Publishing a tarball skips prepublishOnly, whose checks have just passed.
      # Trusted publishing: npm 11.5.1 or newer, which Node 26 includes, signs in with this job's OIDC token.
      # A package's first version is published by hand, so the version may exist already.
      - run: |
          release=$(jq -r '.name + "@" + .version' package.json)
          if [ -n "$(npm view "$release" version 2>/dev/null)" ]; then
            echo "::warning::$release is already published"
          else
            npm publish ./*.tgz --provenance --access public
          fi

  image:
    needs: [names, check, proof]
    runs-on: ubuntu-latest
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: docker/setup-buildx-action@v4
      - uses: docker/login-action@v4
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - uses: docker/build-push-action@v7
        with:
          context: .
          file: deploy/Dockerfile
          platforms: linux/amd64,linux/arm64
          push: true
          provenance: mode=max
          sbom: true
          tags: ${{ needs.names.outputs.image }}:${{ needs.names.outputs.version }}
          labels: |
            org.opencontainers.image.source=${{ github.server_url }}/${{ github.repository }}
            org.opencontainers.image.revision=${{ github.sha }}
            org.opencontainers.image.version=${{ needs.names.outputs.version }}

  runtime:
    needs: [names, check, proof]
    runs-on: ubuntu-latest
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: docker/login-action@v4
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - run: |
          docker build -f deploy/runtime.Dockerfile -t "$TAG" .
          docker push "$TAG"
        env:
          TAG: ${{ needs.names.outputs.image }}-runtime:${{ needs.names.outputs.version }}

  chart:
    needs: [names, image]
    runs-on: ubuntu-latest
    permissions:
      contents: read
      packages: write
    env:
      IMAGE: ${{ needs.names.outputs.image }}
      CHARTS: ${{ needs.names.outputs.charts }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: azure/setup-helm@v5
      - name: Make the published image the default
        run: |
          sed -i -e '/# No image is published yet/d' -e "s|^  repository: kontiki$|  repository: $IMAGE|" deploy/helm/kontiki/values.yaml
          helm template deploy/helm/kontiki -f deploy/helm/kontiki/examples/gitops.yaml | grep -F "image: \"$IMAGE:"
          helm package deploy/helm/kontiki
      - run: |
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm push ./kontiki-*.tgz "$CHARTS"
        env:
          TOKEN: ${{ github.token }}

  site:
    needs: [check, proof]
    runs-on: ubuntu-latest
    permissions:
      contents: read
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.published.outputs.page_url }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - id: pages
        uses: actions/configure-pages@v6
      - run: |
          npm install --no-save
          npm run site
        env:
          KONTIKI_SITE_BASE: ${{ steps.pages.outputs.base_path }}/
          KONTIKI_SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.ref_name }}
          KONTIKI_PLAYGROUND_URL: ${{ steps.pages.outputs.base_url }}/playground/
      - uses: actions/upload-pages-artifact@v5
        with:
          path: site/.vitepress/dist
      - id: published
        uses: actions/deploy-pages@v5
