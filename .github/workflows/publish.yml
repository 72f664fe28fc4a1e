# Publishes a tag such as v0.2.0, which `npm run release -- 0.2.0` prepares. npm trusts this file of this repository ("trusted publisher" in the settings of
# each package), so there is no token to keep secret, and it shows with each package from which commit it was built.
name: publish
on:
  push:
    tags: ["v*"]

permissions:
  contents: read
  id-token: write

jobs:
  publish:
    runs-on: ubuntu-latest
    # The tests need root rights, for networks and mounts of their own, and Debian's package of Chromium.
    container:
      image: node:26-bookworm
      options: --privileged --shm-size=1g
    steps:
      - uses: actions/checkout@v7
      # Some tests ask git about the checkout, which another user has made.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: test
        env:
          KVORUM_TEST_ALL_BUGS: "1"
        run: .ci/run
      - name: compare the tag with the version
        run: test "$GITHUB_REF_NAME" = "v$(node -p "require('./packages/server/package.json').version")"
      - name: pack
        run: npm run pack
      - name: publish
        env:
          npm_config_provenance: true
          # A version such as 1.0.0-rc.1 is not what `npm install` gives without being asked for it.
          npm_config_tag: ${{ contains(github.ref_name, '-') && 'next' || 'latest' }}
        run: node release/publish.mjs
