#!/bin/sh
# files.sh PROGRAM LICENCE FOLDER
# Writes all files of the image to FOLDER/root, and its empty data folder to FOLDER/data. The Dockerfile and
# `cargo xtask dist` both call this.
set -eu
umask 022
root=$3/root
install -D "$1" "$root/usr/bin/mqtt-bridge"
install -D --mode=644 "$2" "$root/usr/share/doc/mqtt-bridge/copyright"
# ldd names no file for a static program.
for library in $(ldd "$1" 2>/dev/null | grep -o '/[^ ]*'); do
    install -D "$library" "$root$library"
    # The licence of the Debian package that has this library.
    package=$(dpkg-query --search "*/${library##*/}" | head -1 | cut -d: -f1)
    notice=/usr/share/doc/$package/copyright
    [ ! -f "$notice" ] || install -D --mode=644 "$notice" "$root$notice"
done
mkdir -p "$root/etc/ssl/certs" "$root/var/lib" "$3/data"
# Only public authorities: this machine may trust others as well.
cat /usr/share/ca-certificates/mozilla/*.crt >"$root/etc/ssl/certs/ca-certificates.crt"
# Where the OpenSSL of Debian looks for them.
mkdir -p "$root/usr/lib/ssl"
ln -s /etc/ssl/certs/ca-certificates.crt "$root/usr/lib/ssl/cert.pem"
echo mqtt-bridge:x:65532:65532::/var/lib/mqtt-bridge:/sbin/nologin >"$root/etc/passwd"
