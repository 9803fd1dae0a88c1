# The programs, archives, packages and checksums of a release. scripts/release.sh sets the variables, lets
# the program in release/ prepare the other files in bin/_release, and runs GoReleaser.
version: 2
project_name: rollcall
dist: bin/_release/dist

# Every release is a snapshot to GoReleaser, so that a clone needs neither a tag nor a remote. scripts/publish.sh uploads.
snapshot:
  version_template: '{{ trimprefix .Env.VERSION "v" }}'

# Targets cannot be templates, so each platform is a build that can be skipped.
builds:
  - &build
    id: linux-amd64
    targets: [linux_amd64_v1]
    skip: '{{ not (contains .Env.PLATFORMS "linux/amd64") }}'
    main: ./cmd/rollcall
    env: [CGO_ENABLED=0, GOFLAGS=, GOEXPERIMENT=, GOWORK=off]
    flags: [-trimpath, -buildvcs=false] # Go would record more about the clone than its commit, such as its tags
    tags: [grpcnotrace]
    ldflags:
      - -s -w
      - -X github.com/rollcall-registry/rollcall/client/internal/version.release={{ .Env.VERSION }}
      - -X 'github.com/rollcall-registry/rollcall/internal/cli.commit={{ .Env.COMMIT }}'
    mod_timestamp: '{{ .Env.SOURCE_DATE_EPOCH }}'
  - {<<: *build, id: linux-arm64, targets: [linux_arm64_v8.0], skip: '{{ not (contains .Env.PLATFORMS "linux/arm64") }}'}
  - {<<: *build, id: darwin-amd64, targets: [darwin_amd64_v1], skip: '{{ not (contains .Env.PLATFORMS "darwin/amd64") }}'}
  - {<<: *build, id: darwin-arm64, targets: [darwin_arm64_v8.0], skip: '{{ not (contains .Env.PLATFORMS "darwin/arm64") }}'}
  - {<<: *build, id: windows-amd64, targets: [windows_amd64_v1], skip: '{{ not (contains .Env.PLATFORMS "windows/amd64") }}'}
  - {<<: *build, id: windows-arm64, targets: [windows_arm64_v8.0], skip: '{{ not (contains .Env.PLATFORMS "windows/arm64") }}'}

archives:
  - name_template: 'rollcall_{{ .Version }}_{{ .Os }}_{{ .Arch }}'
    wrap_in_directory: true
    format_overrides: [{goos: windows, formats: [zip]}]
    builds_info: {owner: root, group: root, mode: 0755, mtime: '{{ .Env.COMMIT_TIME }}'}
    files:
      - src: bin/_release/archive
        dst: .
        info: {owner: root, group: root, mode: 0644, mtime: '{{ .Env.COMMIT_TIME }}'}

nfpms:
  - formats: [deb, rpm]
    file_name_template: '{{ .ConventionalFileName }}'
    release: '1'
    section: net
    priority: optional
    license: Apache-2.0
    maintainer: The Rollcall authors <rollcall@example.invalid> # the formats require an address
    description: |-
      Service registry and configuration center for clients of Nacos
      One server for Nacos clients of all generations, and the commands to operate it.
    mtime: '{{ .Env.COMMIT_TIME }}'
    rpm: {buildhost: localhost}
    overrides:
      deb: {dependencies: [passwd]}
      rpm: {dependencies: [/usr/sbin/useradd, /usr/sbin/groupadd]} # in shadow-utils on Red Hat, and in shadow on SUSE
    scripts:
      postinstall: deploy/package/postinstall.sh
      preremove: deploy/package/preremove.sh
      postremove: deploy/package/postremove.sh
    contents:
      - {src: deploy/package/rollcall.service, dst: /usr/lib/systemd/system/rollcall.service, file_info: {mode: 0644}}
      - {dst: /etc/rollcall, type: dir}
      - {src: deploy/package/rollcall.yaml, dst: /etc/rollcall/rollcall.yaml, type: config|noreplace, file_info: {mode: 0644}}
      - {src: bin/_release/package/doc, dst: /usr/share/doc/rollcall, type: tree}
      - {src: bin/_release/package/man/*, dst: /usr/share/man/man1/}
      - {src: bin/_release/package/debian/*, dst: /usr/share/doc/rollcall/, packager: deb}
      - {src: bin/_release/archive/LICENSE, dst: /usr/share/doc/rollcall/copyright, packager: rpm}
      - {src: bin/_release/archive/completions/rollcall.bash, dst: /usr/share/bash-completion/completions/rollcall}
      - {src: bin/_release/archive/completions/rollcall.fish, dst: /usr/share/fish/vendor_completions.d/rollcall.fish}
      - {src: bin/_release/archive/completions/_rollcall, dst: /usr/share/zsh/vendor-completions/_rollcall, packager: deb}
      - {src: bin/_release/archive/completions/_rollcall, dst: /usr/share/zsh/site-functions/_rollcall, packager: rpm}

# This writes the container image. GoReleaser has no other hook between the last build and the checksums.
sboms:
  - artifacts: any
    cmd: ../extras
    args: [-version, '{{ .Env.VERSION }}', -time, '{{ .Env.COMMIT_TIME }}', -work, .., image]
    documents: ['rollcall_{{ .Version }}_image.tar']

checksum:
  name_template: SHA256SUMS
  extra_files: [{glob: bin/_release/out/*}]
