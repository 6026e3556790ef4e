# Publishes a release for a tag such as v0.3.0: the static program with all targets, as an archive, a Debian package and an image, with
# their checksums. When it is started by hand, it builds and tests the packages, and publishes nothing.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  gate:
    uses: ./.github/workflows/gate.yml
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
      - name: compare the tag with the version
        if: github.event_name == 'push'
        run: |
          version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)
          [ "$GITHUB_REF_NAME" = "v$version" ] || { echo "::error::the tag is $GITHUB_REF_NAME, but Cargo.toml has $version"; exit 1; }
      - name: install Rust
        run: |
          rust=$(sed -n 's/^rust-version = "\(.*\)"$/\1/p' Cargo.toml)
          rustup toolchain install "$rust" --profile minimal
          rustup override set "$rust"
      - name: build the packages
        env:
          # The workflows that this build of `schism new` writes get schism from here.
          RELEASED_AT: ${{ github.server_url }}/${{ github.repository }}
        run: .ci/packages
      - name: install the packages and try them
        run: |
          (cd target/packages && sha256sum --check SHA256SUMS)
          packaging/install.sh target/packages/*.tar.gz "$RUNNER_TEMP/unpacked"
          sudo dpkg --install target/packages/*.deb
          cd "$RUNNER_TEMP"
          cmp /usr/bin/schism unpacked/bin/schism
          /usr/bin/schism demo
      - uses: actions/upload-artifact@v6
        with:
          name: packages
          if-no-files-found: error
          path: |
            target/packages/*.tar.gz
            target/packages/*.deb
            target/packages/*.image.tar
            target/packages/SHA256SUMS
  publish:
    if: github.event_name == 'push'
    needs: [gate, packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with: { name: packages, path: packages }
      - name: publish
        env:
          GH_TOKEN: ${{ github.token }}
        # A candidate such as v0.3.0-rc.1 must not become the latest release.
        run: |
          case $GITHUB_REF_NAME in *-*) candidate=true ;; *) candidate=false ;; esac
          gh release create "$GITHUB_REF_NAME" packages/* --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes --prerelease="$candidate"
