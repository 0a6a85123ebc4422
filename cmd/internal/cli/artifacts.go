package cli

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/inspect/artifacts"
	"github.com/droverctl/drover/provision/operation/stage"
)

// This file implements the commands of `drover artifacts`.

func artifactsLockCommand(a *app) *cobra.Command {
	var o artifacts.Options
	c := &cobra.Command{
		Use:   "lock",
		Short: "Fetch every release once and write its digest into the lock file",
		Long: `lock downloads every release that the cluster needs, from the mirror or from upstream,
and writes the SHA-256 digests to the lock file (by default artifacts.lock.json beside
the inventory). Hosts install only what matches it. If a release no longer matches its
digest in the file, that is an error unless --replace is given. "as published" marks a
digest that the maker's own site confirms. Verify the others yourself: a mirror's
checksums prove nothing.

It also writes the digests of the Calico, CoreDNS and pause images, from the registry
that hosts pull from. If that is unreachable, it still locks the releases, lists the
unlocked images, and exits with 69. Use --no-images if hosts have no registry and
their images are loaded manually.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			o.Cache = cacheDir()
			return artifacts.Lock(c.Context(), cluster, o, func(component, version, digest string, published bool) {
				// The digests are data, so they go to standard output.
				line := fmt.Sprintf("%-34s %-8s %s", component, version, digest)
				// The digest matches the checksum file that was published with the release.
				if published {
					line += "  as published"
				}
				_ = a.view.Line(line)
			})
		},
	}
	c.Flags().BoolVar(&o.Replace, "replace", false, "replace digests of releases that have changed")
	c.Flags().BoolVar(&o.ReplaceImages, "replace-images", false, "replace digests of images that have changed")
	c.Flags().BoolVar(&o.NoImages, "no-images", false, "leave images to their tags, and forget their digests")
	c.Flags().Var((*viaFlag)(&o.Via), "via", "also lock these `releases` of Kubernetes, for an upgrade that passes them")
	c.MarkFlagsMutuallyExclusive("replace-images", "no-images")
	return c
}

// digestLine prints a release or an image with its digest.
func (a *app) digestLine(name, digest string) { _ = a.view.Line(fmt.Sprintf("%-43s %s", name, digest)) }

func artifactsCopyCommand(a *app) *cobra.Command {
	var o artifacts.CopyOptions
	var passwordFile string
	c := &cobra.Command{
		Use:   "copy",
		Short: "Put the cluster's images into your registry, with their digests unchanged",
		Long: `copy puts the Calico, CoreDNS and pause images into the registries that the inventory
names as their mirrors, with all their platforms, and pins them there in the lock file.
An image that the lock file pins is copied by that digest. No host is touched.

It pushes with the inventory's login. Hosts have that too, so better keep it read-only,
and give --user and --password-file of one that may push.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if u, err := url.Parse(o.From); c.Flags().Changed("from") && (err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil) {
				return usageError("--from is not the URL of a registry: write https://HOST or https://HOST/PROJECT, without a password")
			}
			if (o.Login.User == "") != (passwordFile == "") {
				return usageError("--user and --password-file go together")
			}
			cluster, err := a.load()
			if err != nil {
				return err
			}
			if c.Flags().Changed("password-file") {
				text, err := os.ReadFile(passwordFile)
				if err != nil {
					return usageError("--password-file: %w", err)
				}
				o.Login.Password = inventory.NewSecret(strings.TrimRight(string(text), "\r\n"))
				a.secrets.Hide(o.Login.Password.Reveal())
			}
			o.From, o.Cache = strings.TrimRight(o.From, "/"), cacheDir()
			return artifacts.Copy(c.Context(), cluster, o, a.digestLine)
		},
	}
	c.Flags().StringVar(&o.From, "from", "", "`URL` of a registry that has the images (default: each image's own)")
	c.Flags().StringVar(&o.Login.User, "user", "", "`name` of the user that pushes")
	c.Flags().StringVar(&passwordFile, "password-file", "", "`file` with that user's password")
	return c
}

func artifactsBundleCommand(a *app) *cobra.Command {
	var o artifacts.Options
	c := &cobra.Command{
		Use:   "bundle [FILE]",
		Short: "Write all releases and images into one file, for hosts without internet",
		Long: `bundle downloads every release and image that the inventory needs, verifies each against
the lock file, and writes them into FILE, by default the bundle of the artifacts block.
No host is touched. Run "drover artifacts lock" first.

With artifacts { bundle = FILE }, drover sends the hosts all of it over SSH. Take the lock
file along: it is what the bundle is verified against.`,
		Args:              args(cobra.MaximumNArgs(1)),
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault), // files
		RunE: func(c *cobra.Command, given []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			path := cmp.Or(append(given, cluster.Artifacts.Bundle)...)
			if path == "" || path == "-" {
				return usageError("name the file to write, as in `drover artifacts bundle %s.bundle`", cluster.Name)
			}
			o.Cache = cacheDir()
			if err := artifacts.Bundle(c.Context(), cluster, path, o, a.digestLine); err != nil {
				return err
			}
			a.view.Note(fmt.Sprintf("wrote %s: take it along with %s, and name it as bundle in the artifacts block", path, cluster.Artifacts.Lock))
			return nil
		},
	}
	c.Flags().Var((*viaFlag)(&o.Via), "via", "also take these `releases` of Kubernetes, for an upgrade that passes them")
	return c
}

func artifactsStageCommand(a *app) *cobra.Command {
	run := runFlags{done: "staged", shows: "drover artifacts stage --dry-run"}
	c := &cobra.Command{
		Use:   "stage",
		Short: "Put programs and images on the hosts ahead of a maintenance window",
		Long: `stage gives each host the programs and images of the inventory's versions, so that the
next apply, node add or upgrade downloads nothing. On a new host it starts containerd,
which holds the images. On a member it puts new versions beside those in use, and
restarts nothing. The kubelet's garbage collection spares these images until the
inventory has other versions.`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			cluster, err := a.load()
			if err != nil {
				return err
			}
			return a.operate(c, cluster, stage.Operation{Cache: cacheDir()}, run)
		},
	}
	run.add(c)
	c.Flags().BoolVar(&run.readOnly, "dry-run", false, "only show the plan")
	return c
}
