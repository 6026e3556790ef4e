#!/usr/bin/env bash
# Fills the directory $1 with the root filesystem of an Alpine-like node. The node's only C library is musl, and BusyBox provides
# its shell and all its tools. The node also has iptables, Redis and the SSH server Dropbear. BusyBox and these three are built
# from Debian's source packages, because Debian's binaries need glibc, and Debian's BusyBox lacks some tools that Alpine's has.
# $2 is the address of Debian's archive.
set -euo pipefail
root=$1 mirror=$2 work=$1.build
mkdir -p "$root" "$work"/{lists/partial,none,include}
cd "$work"

echo "deb-src $mirror bookworm main" >sources.list
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$work/sources.list" -o "Dir::Etc::sourceparts=$work/none" -o "Dir::Cache=$work"
  -o "Dir::State::lists=$work/lists" -o Dir::State::status=/dev/null)
"${apt[@]}" update
"${apt[@]}" source --download-only busybox dropbear iptables redis
for name in busybox dropbear iptables redis; do
  [ -d $name ] || { mkdir $name && tar -C $name --strip-components=1 -xf "$(ls "$name"_*.orig.tar.* | grep -v '\.asc$')"; }
done

# musl-gcc does not have the kernel headers on its include path.
ln -sf /usr/include/{linux,asm-generic,mtd,"$(dpkg-architecture -qDEB_BUILD_MULTIARCH)"/asm} include
export CC="musl-gcc -idirafter $work/include" CFLAGS=-O0 MAKEFLAGS=${MAKEFLAGS:--j$(nproc)}

(
  cd busybox
  make defconfig
  # Build `date` without %N, as Debian does.
  sed -i 's/^CONFIG_FEATURE_DATE_NANO=y/# CONFIG_FEATURE_DATE_NANO is not set/' .config
  CFLAGS= make CC="$CC" CONFIG_PREFIX="$root" install
)
(
  cd dropbear
  # Disable password login, which needs crypt(). Debian's musl lacks that function.
  echo '#define DROPBEAR_SVR_PASSWORD_AUTH 0' >localoptions.h
  CFLAGS=-O2 ./configure --prefix=/usr --disable-harden --disable-zlib --enable-bundled-libtom
  make PROGRAMS='dropbear dropbearkey' DESTDIR="$root" install
)
(
  cd iptables
  # CPPFLAGS keeps the kernel headers from defining struct ethhdr, which musl also defines.
  ./configure --prefix=/usr --disable-nftables --disable-shared --enable-static --disable-connlabel CPPFLAGS=-D__UAPI_DEF_ETHHDR=0
  make
  make DESTDIR="$root" install
)
make -C redis/src MALLOC=libc OPTIMIZATION=-O0 DEBUG= USE_SYSTEMD=no redis-server redis-cli
install redis/src/redis-{server,cli} "$root/usr/bin"

install -D -t "$root/lib" /lib/ld-musl-*.so.1
mkdir -p "$root"/{dev,etc/dropbear,proc,root,run,sys,tmp,var/{lib,log,tmp}}
echo 'root:*:0:0::/root:/bin/sh' >"$root/etc/passwd"
echo 'root:x:0:' >"$root/etc/group"
cp /etc/protocols "$root/etc"
rm -rf "$work"
